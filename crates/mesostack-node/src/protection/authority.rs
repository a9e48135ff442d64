//! The cluster's own certificate authority, and the certificates that it issues for the gateway and the ingress.

use std::net::{IpAddr, Ipv4Addr};

use jiff::{ToSpan, civil::Date};
use rcgen::{
    BasicConstraints, CertificateParams, CidrSubnet, DistinguishedName, DnType, ExtendedKeyUsagePurpose,
    GeneralSubtree, IsCa, Issuer, KeyPair, KeyUsagePurpose, NameConstraints, SanType, date_time_ymd,
};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};

/// End of an authority, which RFC 5280 reserves for certificates without an end. Clients keep the authority in their own files.
const AUTHORITY_END: Date = Date::MAX;
/// Validity of a certificate in days. Some browsers refuse certificates that are valid for longer.
pub(crate) const CERTIFICATE_DAYS: i32 = 820;

/// A certificate authority with its private key.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct Authority {
    name: String,
    since: Date,
    pub(super) certificate: String,
    #[serde(with = "super::secret_text")]
    private_key: SecretString,
}

impl Authority {
    /// Makes an authority for a cluster.
    pub(super) fn new(cluster: &str, today: Date) -> Result<Self, rcgen::Error> {
        let name = format!("mesostack cluster {cluster}");
        let key = KeyPair::generate()?;
        let certificate = parameters(&name, today)?.self_signed(&key)?.pem();
        Ok(Self { name, since: today, certificate, private_key: key.serialize_pem().into() })
    }

    /// Makes a certificate with the authority's key that counts only for these addresses and host names.
    ///
    /// A browser trusts an authority for every site, so whoever has the key could otherwise pose as any site.
    pub(super) fn constrained(
        &self,
        addresses: &[Ipv4Addr],
        names: &[String],
    ) -> Result<String, rcgen::Error> {
        let of_address = |address| GeneralSubtree::IpAddress(CidrSubnet::from_addr_prefix(address, 32));
        let of_name = |name: &String| match name.parse::<Ipv4Addr>() {
            Ok(address) => of_address(address.into()),
            Err(_) => GeneralSubtree::DnsName(name.trim_start_matches("*.").to_owned()),
        };
        // A kind of name without any entry would have no constraint. The gateway's certificate has the address of localhost.
        let mut permitted_subtrees =
            vec![GeneralSubtree::DnsName("invalid".to_owned()), of_address(Ipv4Addr::LOCALHOST.into())];
        permitted_subtrees.extend(addresses.iter().map(|&address| of_address(address.into())));
        permitted_subtrees.extend(names.iter().map(of_name));
        // An entry also permits all names below it. A leading dot stands for these names alone.
        let below = names.iter().filter(|name| !name.starts_with("*.") && name.parse::<Ipv4Addr>().is_err());
        let below = below.map(|name| format!(".{name}"));
        let unused = below.filter(|below| !names.iter().any(|name| name.ends_with(below)));
        let excluded_subtrees = unused.map(GeneralSubtree::DnsName).collect();
        let mut parameters = parameters(&self.name, self.since)?;
        parameters.name_constraints = Some(NameConstraints { permitted_subtrees, excluded_subtrees });
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        // Firefox refuses two certificates of one issuer with the same number.
        parameters.serial_number = Some(rand::random::<u64>().into());
        Ok(parameters.self_signed(&KeyPair::from_pem(self.private_key.expose_secret())?)?.pem())
    }

    /// Issues a certificate for a service with these addresses and host names. Returns it with its private key and the authority's certificate, as HAProxy
    /// reads them.
    pub(super) fn issue(
        &self,
        service: &str,
        addresses: &[Ipv4Addr],
        names: &[String],
        today: Date,
    ) -> Result<SecretString, rcgen::Error> {
        let issuer = Issuer::new(
            parameters(&self.name, self.since)?,
            KeyPair::from_pem(self.private_key.expose_secret())?,
        );
        let mut parameters = CertificateParams::new(names)?;
        parameters.distinguished_name = DistinguishedName::new();
        let addresses = addresses.iter().map(|address| SanType::IpAddress(IpAddr::V4(*address)));
        parameters.subject_alt_names.extend(addresses);
        // OpenSSL takes a certificate with the name of its issuer for a self-signed one.
        parameters.distinguished_name.push(DnType::CommonName, format!("{}, {service}", self.name));
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        parameters.use_authority_key_identifier_extension = true;
        set_validity(&mut parameters, today, today.saturating_add(CERTIFICATE_DAYS.days()));
        let key = KeyPair::generate()?;
        let certificate = parameters.signed_by(&key, &issuer)?.pem();
        Ok(format!("{certificate}{}{}", self.certificate, key.serialize_pem()).into())
    }
}

/// Parameters of the authority's certificate. An issued certificate depends only on the name, and not on the validity.
fn parameters(name: &str, since: Date) -> Result<CertificateParams, rcgen::Error> {
    let mut parameters = CertificateParams::new(Vec::new())?;
    parameters.distinguished_name = DistinguishedName::new();
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    set_validity(&mut parameters, since, AUTHORITY_END);
    Ok(parameters)
}

/// Sets the validity. It begins a day earlier, since the clocks of others may be behind.
fn set_validity(parameters: &mut CertificateParams, from: Date, until: Date) {
    let time = |date: Date| {
        date_time_ymd(date.year().into(), date.month().unsigned_abs(), date.day().unsigned_abs())
    };
    parameters.not_before = time(from.saturating_sub(1.day()));
    parameters.not_after = time(until);
}

#[cfg(test)]
mod tests {
    use std::{fs, process::Command};

    use super::*;

    #[test]
    fn the_constrained_certificate_counts_only_for_the_clusters_addresses_and_names() {
        let today = jiff::ZonedDateTime::now().date();
        let authority = Authority::new("mesos", today).unwrap();
        let own = Ipv4Addr::new(198, 51, 100, 10);
        let folder = tempfile::tempdir().unwrap();
        let accepts = |known: &[&str], address: Ipv4Addr, names: &[&str]| {
            let owned = |names: &[&str]| Vec::from_iter(names.iter().map(|&name| name.to_owned()));
            let issued =
                authority.issue("ingress", &[address, Ipv4Addr::LOCALHOST], &owned(names), today).unwrap();
            fs::write(folder.path().join("chain"), issued.expose_secret()).unwrap();
            fs::write(folder.path().join("trusted"), authority.constrained(&[own], &owned(known)).unwrap())
                .unwrap();
            let arguments =
                ["verify", "-purpose", "sslserver", "-CAfile", "trusted", "-untrusted", "chain", "chain"];
            Command::new("openssl")
                .args(arguments)
                .current_dir(folder.path())
                .output()
                .unwrap()
                .status
                .success()
        };
        let known = ["mesos.example.org", "*.apps.example.org", "203.0.113.7"];
        assert!(accepts(&[], own, &[]) && accepts(&known, own, &known));
        let nested = ["example.org", "www.example.org"];
        assert!(accepts(&nested, own, &nested));
        for known in [&[][..], &known] {
            for foreign in [
                "bank.example",
                "example.org",
                "*.example.org",
                "a.mesos.example.org",
                "203.0.113.8",
                "2001:db8::1",
            ] {
                assert!(!accepts(known, own, &[foreign]), "{foreign}");
            }
            assert!(!accepts(known, Ipv4Addr::new(198, 51, 100, 11), &[]));
        }
    }
}
