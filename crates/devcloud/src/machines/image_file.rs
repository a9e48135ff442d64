//! Files with a disk image: their format, and the checks that a machine can boot from them.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use super::data_disk::copy;
use super::disk::COPY_TIMEOUT;
use super::error::{At, HostError, Result};
use super::program::Program;

/// Program that reads QCOW2 files, with its Debian package.
pub(crate) const CONVERTER: (&str, &str) = ("qemu-img", "qemu-utils");

/// Size of a sector in bytes.
const SECTOR: usize = 512;

/// First bytes of compressed files: gzip, bzip2, xz, zstd and zip.
const COMPRESSED: [&[u8]; 5] = [b"\x1f\x8b", b"BZh", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd", b"PK\x03\x04"];

/// Advice for an image that needs other files.
const FLATTEN: &str = "write it into one file with `qemu-img convert -O qcow2 OLD NEW`";

/// Format of a disk image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ImageFormat {
    Qcow2,
    Raw,
}

/// Returns the format of a disk image. Reads only the file's first sector, and ignores its name.
pub(crate) fn inspect(path: &Path) -> Result<ImageFormat> {
    let (start, bytes) = first_sector(path)?;
    if start.starts_with(b"QFI\xfb") {
        check_qcow2_header(&start).map(|()| ImageFormat::Qcow2)
    } else if COMPRESSED.iter().any(|magic| start.starts_with(magic)) {
        Err(unusable("it is compressed: unpack it first"))
    } else {
        check_boot_sector(&start, bytes).map(|()| ImageFormat::Raw)
    }
}

/// Writes the disk in the image `from` as the sparse raw file `to`.
pub(super) fn write_raw(from: &Path, to: &Path) -> Result<()> {
    if inspect(from)? == ImageFormat::Raw {
        return copy(from, to);
    }
    let converter = |line: &str| {
        Program::new(CONVERTER.0).line(line).args([from.to_string_lossy()]).within_time(COPY_TIMEOUT)
    };
    // The conversion alone would read the missing end of a file as zeros.
    match converter("check -q -f qcow2").run() {
        Err(HostError::Command { status, output, .. }) => match status.strip_prefix("exit status: ") {
            // The file only has unused clusters.
            Some("3") => {}
            Some("127") => {
                let (program, package) = CONVERTER;
                return Err(HostError::Other(format!(
                    "a QCOW2 file cannot be read without {program}: run `apt-get install --yes {package}`"
                )));
            }
            _ => {
                let first = output.split("; ").next().unwrap_or_default();
                return Err(unusable(&format!("it is damaged or incomplete ({first}): download it again")));
            }
        },
        checked => drop(checked?),
    }
    converter("convert -f qcow2 -O raw").args([to.to_string_lossy()]).run()?;
    let (start, bytes) = first_sector(to)?;
    check_boot_sector(&start, bytes)
}

/// Returns a file's first sector, and the file's size in bytes.
fn first_sector(path: &Path) -> Result<([u8; SECTOR], u64)> {
    let found = path.metadata().at("read", path)?;
    if !found.is_file() || found.len() < SECTOR as u64 {
        return Err(unusable("it is too short, or not a regular file: give a QCOW2 or raw image"));
    }
    let mut sector = [0; SECTOR];
    File::open(path).and_then(|mut file| file.read_exact(&mut sector)).at("read", path)?;
    Ok((sector, found.len()))
}

/// Checks that a QCOW2 file needs no other file and no key. Otherwise an image could read the host's files.
fn check_qcow2_header(header: &[u8; SECTOR]) -> Result<()> {
    let is_set = |field: &[u8]| field.iter().any(|byte| *byte != 0);
    let (version, backing_file, encryption) = (header[7], &header[8..16], &header[32..36]);
    let has_data_file = version >= 3 && header[79] & 0b100 != 0;
    match () {
        () if is_set(backing_file) => Err(unusable(&format!("it has a backing file: {FLATTEN}"))),
        () if has_data_file => Err(unusable(&format!("it has an external data file: {FLATTEN}"))),
        () if is_set(encryption) => Err(unusable("it is encrypted: give an image without encryption")),
        () => Ok(()),
    }
}

/// Checks that a BIOS can boot a disk of this size with this first sector.
fn check_boot_sector(sector: &[u8; SECTOR], bytes: u64) -> Result<()> {
    if sector[510..] != [0x55, 0xaa] {
        return Err(unusable("it has no boot sector: give a QCOW2 or raw image of a whole disk"));
    }
    if sector[..440].iter().all(|byte| *byte == 0) {
        return Err(unusable(
            "it has no boot loader for a BIOS: give an x86-64 image that boots without UEFI",
        ));
    }
    let number = |field: &[u8]| field.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte));
    let is_cut_off = |partition: &[u8]| {
        let (first, count) = (number(&partition[8..12]), number(&partition[12..]));
        // A disk with a GPT may give the largest number instead of its size.
        count != u64::from(u32::MAX) && first + count > bytes / SECTOR as u64
    };
    if sector[446..510].chunks(16).any(is_cut_off) {
        return Err(unusable("it ends before its last partition: download it again"));
    }
    Ok(())
}

fn unusable(why: &str) -> HostError {
    HostError::Other(format!("the file is no usable disk image, since {why}"))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns a raw image of two sectors, of which the second is a partition.
    pub(in crate::machines) fn raw_image() -> Vec<u8> {
        changed(vec![0; 2 * SECTOR], &[(0, 0xeb), (454, 1), (458, 1), (510, 0x55), (511, 0xaa)])
    }

    fn qcow2_header() -> Vec<u8> {
        changed([&b"QFI\xfb"[..], &[0; SECTOR]].concat(), &[(7, 3)])
    }

    fn changed(mut file: Vec<u8>, bytes: &[(usize, u8)]) -> Vec<u8> {
        for (at, byte) in bytes {
            file[*at] = *byte;
        }
        file
    }

    fn inspected(contents: &[u8]) -> Result<ImageFormat> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, contents).expect("written");
        inspect(file.path())
    }

    #[test]
    fn the_format_is_read_from_the_contents() {
        assert_eq!(inspected(&raw_image()).expect("a format"), ImageFormat::Raw);
        assert_eq!(inspected(&qcow2_header()).expect("a format"), ImageFormat::Qcow2);
    }

    #[test]
    fn a_file_that_cannot_boot_by_itself_is_refused_with_the_cause() {
        for (file, cause) in [
            (Vec::new(), "too short"),
            (b"<html>".repeat(100), "no boot sector"),
            (changed(raw_image(), &[(0, 0x1f), (1, 0x8b)]), "compressed"),
            (changed(raw_image(), &[(0, 0)]), "no boot loader for a BIOS"),
            (raw_image()[..SECTOR].to_vec(), "ends before its last partition"),
            (changed(qcow2_header(), &[(14, 2)]), "backing file"),
            (changed(qcow2_header(), &[(79, 4)]), "external data file"),
            (changed(qcow2_header(), &[(35, 2)]), "encrypted"),
        ] {
            let error = inspected(&file).expect_err(cause).to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
