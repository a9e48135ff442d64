//! `mesostack keypair`: manages SSH key pairs in the cloud.

use std::time::Duration;

use mesostack_image::{
    key_pair,
    key_pair::{KeyOrigin, KeyPair},
};

use crate::cli::{
    arguments::Keypair,
    cloud::{check_zone, connect},
    run::Run,
    terminal::{report::ErrorContext, table::table},
    usage::exit::Exit,
};

const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn keypair(run: &Run, command: Keypair) -> miette::Result<Exit> {
    let document = run.read_file()?;
    let client = connect(run, &document).await?;
    if !matches!(command, Keypair::List) {
        run.within(TIMEOUT, check_zone(&client, &document)).await?;
    }
    if let Keypair::Delete { name, confirmation } = &command {
        let users = run.within(TIMEOUT, async {
            key_pair::users(&client, name).await.context("its virtual machines could not be listed")
        });
        let warning = match users.await?.as_slice() {
            [] => String::new(),
            [only] => format!("{only} was created with key pair {name}; it keeps the key."),
            [first, others @ ..] => {
                format!(
                    "{first} and {} more were created with key pair {name}; they keep the key.",
                    others.len()
                )
            }
        };
        if !warning.is_empty() {
            run.print_note(&warning);
        }
        if run.is_dry_run {
            let finding = async { key_pair::find(&client, name).await.context("nothing can be deleted") };
            let pair = run.within(TIMEOUT, finding).await?;
            run.print_answer(&pair, || format!("  - {}", text(&pair)))?;
            return Ok(Exit::Changes);
        }
        if !confirmation.confirm(run, &format!("Delete key pair {name} from the cloud?")).await? {
            run.print_note("nothing was deleted");
            return Ok(Exit::Failed);
        }
    }
    match command {
        Keypair::Create { name, out, by_the_cloud } => {
            let maker = if by_the_cloud { KeyOrigin::Cloud } else { KeyOrigin::Local };
            let made = run.run_to_completion(key_pair::create(&client, &name, &out, maker)).await?;
            let pair = made.context("the key pair was not created")?;
            run.print_answer(&pair, || format!("{}; the private key is in {}", text(&pair), out.display()))?;
        }
        Keypair::Register { name, public_key } => {
            let registered = run.run_to_completion(key_pair::register(&client, &name, &public_key)).await?;
            let pair = registered.context("the key was not registered")?;
            run.print_answer(&pair, || text(&pair))?;
        }
        Keypair::List => {
            let listing =
                async { key_pair::list(&client).await.context("the key pairs could not be listed") };
            let pairs = run.within(TIMEOUT, listing).await?;
            let rows: Vec<_> =
                pairs.iter().map(|pair| [pair.name.clone(), pair.fingerprint.clone()]).collect();
            run.print_answer(&pairs, || table(["NAME", "FINGERPRINT (MD5)"], &rows))?;
        }
        Keypair::Delete { name, .. } => {
            run.run_to_completion(key_pair::delete(&client, &name)).await?.context("nothing was deleted")?;
            run.print_answer(&serde_json::json!({ "deleted": name }), || {
                format!("key pair {name} is deleted")
            })?;
        }
    }
    Ok(Exit::Done)
}

fn text(pair: &KeyPair) -> String {
    format!("key pair {}, fingerprint {}", pair.name, pair.fingerprint)
}
