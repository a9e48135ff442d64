//! QEMU's command line, and the choice between KVM and emulation.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::monitor;
use crate::driver::{DataDisk, Machine};
use crate::machines::error::Result;
use crate::machines::program::Program;
use crate::machines::{devices, files};

/// QEMU's program.
pub(crate) const PROGRAM: &str = "qemu-system-x86_64";

/// Arguments of every guest: no device but a serial port, which writes to the standard output.
const COMMON: &str = "-machine pc,vmport=off,smm=off -nodefaults -no-user-config -display none -serial stdio \
                      -sandbox on";

/// Options for the kernel before the template's. They save processor time, and let units start on a slow host.
/// Without `tsc=reliable`, a busy host makes the kernel change to a clock that is slow to emulate.
const DEFAULT_OPTIONS: &str = "mitigations=off init_on_alloc=0 cryptomgr.notests nowatchdog no_timer_check \
                               tsc=reliable loglevel=5 systemd.default_timeout_start_sec=600 \
                               systemd.mask=serial-getty@ttyS0.service";

/// Options for the kernel after the template's. It has NVMe and ext4 built in, so it needs no initramfs.
const REQUIRED_OPTIONS: &str = "root=/dev/nvme0n1 rootfstype=ext4 rootwait rw net.ifnames=0 console=ttyS0";

/// Maker and product that CloudStack gives its KVM guests. cloud-init chooses its datasource by the product.
const SMBIOS: &str = "type=1,manufacturer=Apache Software Foundation,product=CloudStack KVM Hypervisor";

/// Time limit for the kernel's trial boot with KVM.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(15);

/// Method of running a guest's instructions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Accelerator {
    Kvm,
    Emulation,
}

impl Accelerator {
    fn file(state: &Path) -> PathBuf {
        state.join("qemu-accelerator")
    }

    /// Returns the accelerator of the zone with this state directory; `None` before it was chosen.
    pub(crate) fn stored(state: &Path) -> Option<Self> {
        let name = fs::read_to_string(Self::file(state)).ok()?;
        Some(if name == "kvm" { Self::Kvm } else { Self::Emulation })
    }

    /// Chooses the zone's accelerator and stores it. `/dev/kvm` can exist without working, so the kernel has
    /// to boot with it until it misses its root disk.
    pub(crate) fn choose(state: &Path) -> Result<()> {
        let trial = Program::new(PROGRAM)
            .line(COMMON)
            .line(Self::Kvm.arguments())
            .args(["-m", "256", "-no-reboot", "-append", "console=ttyS0 quiet panic=-1", "-kernel"])
            .args([super::kernel(state).to_string_lossy()]);
        let console = trial.within_time(TRIAL_TIMEOUT).run();
        let works = console.is_ok_and(|console| console.contains("Unable to mount root"));
        files::write_whole(&Self::file(state), if works { b"kvm" } else { b"tcg" })
    }

    fn arguments(self) -> &'static str {
        match self {
            Self::Kvm => "-accel kvm -cpu host",
            // x86-64-v2, which many container images need. Newer vector instructions are slow to emulate.
            // Linux knows that model 28, the first Atom, does not speculate, and emulated processors do not either. Its
            // mitigations for other models make QEMU discard its cache of page tables at each system call.
            Self::Emulation => "-accel tcg -cpu Nehalem,+rdrand,model=28",
        }
    }
}

/// Way in which a machine gets its kernel.
#[derive(Debug)]
pub(super) enum Boot {
    /// QEMU loads the zone's kernel, with the template's options.
    Kernel { kernel: PathBuf, options: String },
    /// The BIOS runs the boot loader of the root disk, on hardware like that of CloudStack's KVM guests.
    Disk,
}

/// Machine with the files that QEMU runs it from.
#[derive(Debug)]
pub(super) struct Guest<'a> {
    pub(super) machine: &'a Machine,
    pub(super) accelerator: Accelerator,
    pub(super) boot: Boot,
    pub(super) root_disk: PathBuf,
    pub(super) data_disks: Vec<(&'a DataDisk, PathBuf)>,
    pub(super) mtu: u32,
}

impl Guest<'_> {
    /// Returns the program with its arguments.
    pub(super) fn command(&self) -> Vec<String> {
        let Self { machine, mtu, .. } = self;
        let fixed = [PROGRAM, COMMON, self.accelerator.arguments()];
        let mut command: Vec<_> =
            fixed.into_iter().flat_map(str::split_whitespace).map(str::to_owned).collect();
        let mut add = |option: &str, value: String| command.extend([option.to_owned(), value]);
        add("-uuid", machine.id.to_string());
        add("-smp", machine.processors.max(1).to_string());
        add("-m", machine.memory_mib.to_string());
        add("-chardev", format!("socket,id=monitor,path={},abstract=on,server=on,wait=off", monitor::SOCKET));
        add("-mon", "monitor,mode=control".to_owned());
        // Interfaces come before disks, so that their slots and names do not depend on the number of disks.
        for (number, interface) in machine.interfaces.iter().enumerate() {
            add("-netdev", format!("tap,id=net{number},ifname=tap{number},script=no,downscript=no"));
            let mac = &interface.mac;
            add("-device", format!("virtio-net-pci,netdev=net{number},mac={mac},host_mtu={mtu},romfile="));
        }
        add("-drive", drive("root", &self.root_disk));
        let serial = devices::serial(machine.volume);
        match &self.boot {
            Boot::Kernel { kernel, options } => {
                add("-kernel", kernel.display().to_string());
                add("-append", format!("{DEFAULT_OPTIONS} {options} {REQUIRED_OPTIONS}"));
                add("-device", format!("nvme,drive=root,serial={serial}"));
            }
            Boot::Disk => {
                add("-smbios", format!("{SMBIOS},serial={}", machine.id));
                // Boot loaders of cloud images expect a screen.
                add("-vga", "cirrus".to_owned());
                add("-device", format!("virtio-blk-pci,drive=root,serial={serial},bootindex=1"));
            }
        }
        for (disk, file) in &self.data_disks {
            let id = format!("data{}", disk.place);
            add("-drive", drive(&id, file));
            add("-device", format!("virtio-blk-pci,drive={id},serial={}", devices::serial(disk.volume)));
        }
        command
    }
}

fn drive(id: &str, file: &Path) -> String {
    let file = file.to_string_lossy().replace(',', ",,");
    format!("id={id},if=none,format=raw,discard=unmap,file={file}")
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn command(boot: Boot) -> Vec<String> {
        let machine = Machine {
            id: Uuid::from_u128(1),
            host_name: "a".parse().expect("a name"),
            volume: Uuid::from_u128(2),
            layers: Vec::new(),
            disks: Vec::new(),
            interfaces: Vec::new(),
            processors: 1,
            memory_mib: 512,
        };
        let guest = Guest {
            machine: &machine,
            accelerator: Accelerator::Emulation,
            boot,
            root_disk: "/a,readonly=on/disk".into(),
            data_disks: Vec::new(),
            mtu: 1500,
        };
        guest.command()
    }

    /// Returns the value of an option for a guest whose template has these boot options.
    fn value_of(option: &str, boot_options: &str) -> String {
        let command = command(Boot::Kernel { kernel: "/kernel".into(), options: boot_options.to_owned() });
        command.into_iter().skip_while(|word| word != option).nth(1).expect("a value")
    }

    #[test]
    fn a_disk_image_boots_itself_from_a_virtio_disk_as_a_guest_of_cloudstack() {
        let line = command(Boot::Disk).join(" ");
        assert!(!line.contains("-kernel"), "{line}");
        assert!(line.contains("product=CloudStack KVM Hypervisor"), "{line}");
        assert!(line.contains("virtio-blk-pci,drive=root,serial=00000000000000000000,bootindex=1"), "{line}");
    }

    #[test]
    fn a_template_overrides_default_options_but_not_the_root_disk() {
        let line = value_of("-append", "mitigations=auto root=/dev/sda1");
        // The kernel uses the last value of an option.
        let last = |name: &str| line.split(' ').rev().find_map(|option| option.strip_prefix(name));
        assert_eq!((last("mitigations="), last("root=")), (Some("auto"), Some("/dev/nvme0n1")));
    }

    #[test]
    fn a_comma_in_a_path_starts_no_option() {
        assert!(value_of("-drive", "").ends_with("file=/a,,readonly=on/disk"));
    }
}
