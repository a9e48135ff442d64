//! Reads a whole file: all sections in one pass, all problems in one report.

use std::{mem::take, path::Path};

use toml::de::DeTable;

use super::{
    Access, Cloud, Cluster, Daemons, Deadlines, GivenCertificate, Image, Ingress, Logs, Network, Parallel,
    ProgramFlags, Proxy, RegistryLogins, Security, Spec, Tasks,
    agent_range::RangeKeys,
    base_path::BasePath,
    file_checks, flag_checks, ingress, isolation_checks,
    misplaced_secrets::hide_secrets,
    mistake::{Error, MAX_SHOWN, Mistake, Warning},
    operators,
    packages::reject_dead_repository,
    program_flags::{self, Conflict},
    section::{Findings, Section},
    source::Source,
    task_checks, teams, text_file,
};

/// A specification and the file it was read from.
#[derive(Clone, Debug)]
pub struct Document {
    /// Contents of the file.
    pub spec: Spec,
    /// Warnings. The file can be used all the same.
    pub warnings: Vec<Warning>,
    /// Text of the file, for problems that are found later.
    pub source: Source,
}

/// The local files that a command uses, beside mesostack.toml and the operator's own keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocalFiles {
    /// No further file. The specification is not complete then, and gives no right plan.
    None,
    /// The certificates that exist here, and only for their warnings.
    ExistingCertificates,
    /// The packages of the image, and the proxy's login.
    OfImage,
    /// The files whose contents nodes get. Certificates may be missing, since the masters have copies.
    OfNodes,
    All,
}

impl LocalFiles {
    pub(super) fn includes_image(self) -> bool {
        matches!(self, Self::OfImage | Self::All)
    }

    fn includes_nodes(self) -> bool {
        matches!(self, Self::OfNodes | Self::All)
    }

    fn may_lack_certificates(self) -> bool {
        self != Self::All
    }
}

impl Document {
    /// Reads a file, and checks those of the named files that a command uses.
    ///
    /// # Errors
    /// [`Error::Unreadable`] if the file cannot be read. [`Error::Invalid`] with all problems of its contents.
    pub fn read(path: &Path, files: LocalFiles) -> Result<Self, Error> {
        let unreadable = |source| Error::Unreadable { path: path.to_owned(), source };
        let text = text_file::read_text(path).map_err(unreadable)?;
        let folder = path.parent().map(Path::to_owned).unwrap_or_default();
        let folder =
            std::path::absolute(if folder.as_os_str().is_empty() { Path::new(".") } else { &folder })
                .map_err(unreadable)?;
        let mut document = Self::parse(&text, &path.display().to_string(), &folder)?;
        let problems = document.load_local_files(files);
        if problems.is_empty() { Ok(document) } else { Err(document.source.report(problems)) }
    }

    /// Reads the local files that the specification names, and returns their problems.
    fn load_local_files(&mut self, files: LocalFiles) -> Vec<Mistake> {
        let mut problems = file_checks::check_files(&self.spec, &self.source, files);
        if (files.includes_image() || files.includes_nodes())
            && let Some(Err(reason)) = self.spec.proxy.as_mut().map(Proxy::load)
        {
            problems.push(self.source.problem("network.proxy_login", reason));
        }
        if let Some(message) = self.spec.proxy.as_ref().and_then(Proxy::warning_about_file) {
            self.warnings.push(self.source.warning("network.proxy_login", message));
        }
        // Other commands use the operators' keys only to find the key in use.
        let of_operators = operators::load(&mut self.spec.access.operators);
        if files.includes_nodes() {
            problems
                .extend(of_operators.into_iter().map(|(path, reason)| self.source.problem(&path, reason)));
            problems.extend(self.load_files_of_programs());
            problems.extend(self.load_certificates(files));
        } else if files == LocalFiles::ExistingCertificates {
            self.load_certificates(files);
        }
        problems
    }

    /// Reads the files of flags and the logins for registries and for the store, and returns their problems.
    fn load_files_of_programs(&mut self) -> Vec<Mistake> {
        let Self { spec, warnings, source } = self;
        let unusable = spec.program_flags.load_files().into_iter().chain(spec.cluster.load_files());
        let mut problems = unusable.map(|(path, reason)| source.problem(&path, reason)).collect::<Vec<_>>();
        for Conflict { path, reason, help } in program_flags::login_conflicts(spec) {
            problems.push(source.problem(&path, format!("`{path}` {reason}")).help(help));
        }
        let logins = spec.tasks.as_mut().and_then(|tasks| tasks.registry_logins.as_mut());
        let warning = |message| source.warning("tasks.registry_logins", message);
        match logins.map(RegistryLogins::load).transpose() {
            Ok(found) => warnings.extend(found.into_iter().flatten().map(warning)),
            Err(reason) => problems.push(source.problem("tasks.registry_logins", reason)),
        }
        if let Some(Err(reason)) = spec.repository.as_mut().map(super::Repository::load) {
            problems.push(source.problem("repository.login", reason));
        }
        problems
    }

    /// Reads the user's certificates, and returns their problems. If `files` may lack certificates, a file that does not exist is only noted.
    fn load_certificates(&mut self, files: LocalFiles) -> Vec<Mistake> {
        let Self { spec, warnings, source } = self;
        let lacks = |given: &mut GivenCertificate| files.may_lack_certificates() && given.note_missing_file();
        let mut problems = Vec::new();
        if let Some(certificate) = &mut spec.security.certificate
            && !lacks(certificate)
        {
            let warning = |message| source.warning("security.certificate", message);
            match certificate.load() {
                Ok(found) => warnings.extend(found.into_iter().map(warning)),
                Err((_, reason)) if !spec.security.measures.tls && certificate.is_read() => {
                    warnings.push(warning(reason))
                }
                Err((key, reason)) => problems.push(source.problem(key, reason)),
            }
        }
        for certificate in spec.ingress.iter_mut().flat_map(|ingress| &mut ingress.certificates) {
            let warning = |message| source.warning("ingress.certificates", message);
            match if lacks(certificate) { Ok(Vec::new()) } else { certificate.load() } {
                Ok(found) => warnings.extend(found.into_iter().map(warning)),
                Err((_, reason)) => problems.push(source.problem("ingress.certificates", reason)),
            }
        }
        problems
    }

    /// Parses the text of a file. Reports call the file `name`; relative paths start at `folder`.
    ///
    /// # Errors
    /// [`Error::Invalid`] with all problems of the text.
    pub fn parse(text: &str, name: &str, folder: &Path) -> Result<Self, Error> {
        let base_path = BasePath { folder: folder.to_owned(), home: std::env::home_dir() };
        let (table, errors) = DeTable::parse_recoverable(text);
        if !errors.is_empty() {
            let problems = errors
                .into_iter()
                .map(|error| {
                    let span = error.span().unwrap_or(0..0);
                    let help = copied_character(text, span.start).map(str::to_owned);
                    let message = format!("this is not valid TOML: {}", error.message());
                    Mistake { help, ..Mistake::new(span, message) }
                })
                .collect();
            return Err(Source::new(name, text, Findings::default()).report(problems));
        }
        let mut found = Findings::default();
        let spec = read_spec(table.get_ref(), &mut found, &base_path);
        let problems = take(&mut found.problems);
        let mut warnings = take(&mut found.warnings);
        let source = Source::new(name, text, found);
        if !problems.is_empty() {
            return Err(source.report(problems));
        }
        if let Some((span, _)) = warnings.get(MAX_SHOWN + 1).cloned() {
            let more = warnings.drain(MAX_SHOWN..).count();
            warnings.push((span, format!("{more} more warnings are not shown")));
        }
        let warnings = warnings
            .into_iter()
            .map(|(span, message)| Warning { message, location: (name.to_owned(), source.line(span.start)) });
        Ok(Self { spec, warnings: warnings.collect(), source })
    }
}

/// Returns advice if the line of an error has a character that web pages and word processors use instead of the right one.
fn copied_character(text: &str, error: usize) -> Option<&'static str> {
    let start = text.get(..error)?.rfind('\n').map_or(0, |end| end + 1);
    let line = text.get(start..)?.lines().next()?;
    if line.contains(['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}', '\u{ab}', '\u{bb}']) {
        return Some("this line has typographic quotation marks; write \" instead");
    }
    let has_space = line.contains(|c: char| c.is_whitespace() && !matches!(c, ' ' | '\t' | '\r'));
    has_space.then_some("this line has a no-break space, as text from a web page; type a space instead")
}

impl Spec {
    /// Parses the text of a file like [`Document::parse`], without keeping the text.
    ///
    /// # Errors
    /// Those of [`Document::parse`].
    pub fn parse(text: &str, name: &str, folder: &Path) -> Result<(Self, Vec<Warning>), Error> {
        Document::parse(text, name, folder).map(|document| (document.spec, document.warnings))
    }
}

/// Returns the problems of keys that a new file will have. Other sections can still change, so nothing is compared with them.
pub fn check_keys(keys: &toml::Table) -> Vec<Mistake> {
    // Required keys.
    let mut file = toml::toml! {
        cloud = { zone = "any" }
        access = { allow = ["192.0.2.1"] }
    };
    for (section, keys) in keys {
        match (file.get_mut(section), keys) {
            (Some(toml::Value::Table(required)), toml::Value::Table(keys)) => required.extend(keys.clone()),
            _ => drop(file.insert(section.clone(), keys.clone())),
        }
    }
    let text = file.to_string();
    let mut found = findings_of_sections(&text);
    hide_secrets(&text, &mut found.problems);
    found.problems
}

/// Lists the paths of the sections' keys, without flags and the keys of groups.
pub(super) fn all_keys() -> Vec<String> {
    // These sections are read only if the file has them.
    findings_of_sections("[tasks]\n[ingress]").defaults.into_keys().collect()
}

pub(super) fn findings_of_sections(text: &str) -> Findings {
    let mut found = Findings::default();
    let base_path = BasePath { folder: "/".into(), home: None };
    read_sections(DeTable::parse_recoverable(text).0.get_ref(), &mut found, &base_path);
    found
}

/// Reads all sections. The result can be used only if no problem was found.
pub(super) fn read_spec(table: &DeTable<'_>, found: &mut Findings, base_path: &BasePath) -> Spec {
    let spec = read_sections(table, found, base_path);
    spec.largest_cluster().check(&spec.network, &spec.access, found);
    super::agent_range::check(&spec, found);
    task_checks::check(&spec, found);
    super::task_users::check(&spec, found);
    teams::check(&spec, found);
    ingress::check(&spec, found);
    super::network::check(&spec, found);
    super::proxy::check(&spec, found);
    super::repository::check(&spec, found);
    super::unreachable_servers::check(&spec, found);
    // A flag that was refused would be missing in these checks.
    if found.problems.is_empty() {
        flag_checks::check(&spec, found);
        isolation_checks::check(&spec, found);
    }
    for (_, value) in table {
        reject_dead_repository(value, found);
    }
    // `image.packages` can be reported for the same reason already.
    found.problems.dedup_by(|one, other| one == other);
    spec
}

/// Reads each section by itself.
fn read_sections(table: &DeTable<'_>, found: &mut Findings, base_path: &BasePath) -> Spec {
    let mut root = Section::root(table, found);
    let cloud = Cloud::read(root.section("cloud"), base_path);
    let access = Access::read(root.section("access"), base_path, default_login(table));
    let mut keys = root.section("network");
    let proxy = Proxy::read(&mut keys, base_path);
    let public_names = super::network::read_public_names(&mut keys);
    let network = Network::read(keys);
    let mut keys = root.section("image");
    let installs_updates = keys.boolean("updates", true);
    let logins = keys.optional_text("registry_logins");
    let build_logins = logins.map(|text| RegistryLogins::at(base_path.resolve(&text.value)));
    let image = Image::read(keys, base_path, &access.user);
    let mut keys = root.section("cluster");
    keys.set_default("prevent_destroy", false);
    let prevents_destroy = keys.optional_boolean("prevent_destroy");
    let mut range_keys = RangeKeys::read(&mut keys);
    let cluster = Cluster::read(keys, base_path, &mut range_keys);
    let agent_ranges = range_keys.ranges(&cluster);
    let deadlines = Deadlines::read(root.section("deadlines"));
    let parallel = Parallel::read(root.section("parallel"));
    let logs = Logs::read(root.section("logs"));
    let program_flags = ProgramFlags::read(&mut root, base_path);
    let keys = root.section("security");
    let has_encryption_key = keys.contains("encryption");
    let security = Security::read(keys, &network, &program_flags, base_path);
    let written_encryption = has_encryption_key.then_some(security.measures.encryption);
    let accepted_risks = super::risks::read(root.section("risks"));
    let tasks = Tasks::read(root.section("tasks"), &program_flags.marathon, base_path);
    let daemons = Daemons::read(&mut root);
    let ingress = Ingress::read(root.section("ingress"), base_path);
    let written_snapshots = super::snapshots::read(root.section("snapshots"), &cluster);
    let has_default_snapshots = written_snapshots.is_none();
    let snapshots = written_snapshots.unwrap_or_else(|| super::snapshots::default_for(&cluster));
    let mut teams = teams::read(root.section("teams"), tasks.as_ref());
    teams::read_clients(root.section("clients"), &mut teams);
    let repository = super::Repository::read(root.section("repository"), base_path);
    let expected_routines = super::monitoring::read(root.section("monitoring"), repository.as_ref());
    root.reject_unknown_keys();
    let mut spec = Spec {
        cloud,
        access,
        network,
        image,
        cluster,
        deadlines,
        parallel,
        logs,
        program_flags,
        security,
        accepted_risks,
        safe_defaults: super::SafeDefault::of_new_cluster(),
        awaited_disks: Default::default(),
        tasks,
        daemons,
        ingress,
        snapshots,
        has_default_snapshots,
        repository,
        proxy,
        installs_updates,
        build_logins,
        prevents_destroy,
        agent_ranges,
        teams: Vec::new(),
        team_labels: Default::default(),
        has_had_teams: false,
        expected_routines,
        public_names,
        written_encryption,
        shared_network: None,
    };
    teams::set_teams(&mut spec, teams);
    spec
}

/// Returns the user that cloud-init creates on the distribution of `image.base`.
fn default_login(table: &DeTable<'_>) -> &'static str {
    let base = table.get("image").and_then(|image| image.get_ref().get("base"));
    login_of(base.and_then(|base| base.get_ref().as_str()).unwrap_or_default())
}

/// Returns the user that cloud-init creates on a base template with this name. Ubuntu's own images are called after the
/// release, such as `jammy-server-cloudimg-amd64`.
pub fn login_of(base: &str) -> &'static str {
    let base = base.to_lowercase();
    if ["ubuntu", "jammy", "noble"].iter().any(|name| base.contains(name)) { "ubuntu" } else { "debian" }
}
