//! Network namespaces. They have no names, so the kernel removes them when the test and its processes end.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd as _;
use std::panic::resume_unwind;
use std::process::Command;

const OPT_OUT: &str = "To skip this test in `make release-check`, set ZONEWISE_NO_TRAFFIC=1";

pub struct Netns(File);

impl Netns {
    pub fn create() -> Self {
        let file = on_new_thread(unshare).unwrap_or_else(|error| {
            panic!("creating a network namespace failed: {error}. Run as root on Linux, with CAP_SYS_ADMIN and CAP_NET_ADMIN. {OPT_OUT}")
        });
        let namespace = Self(file);
        namespace.run("ip link set lo up");
        namespace
    }

    /// The path by which `ip` finds the namespace.
    pub fn path(&self) -> String {
        format!("/proc/{}/fd/{}", std::process::id(), self.0.as_raw_fd())
    }

    /// Runs `work` in the namespace. The sockets and processes that it creates stay there.
    pub fn enter<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        on_new_thread(|| {
            #[cfg(target_os = "linux")]
            rustix::thread::move_into_link_name_space(std::os::fd::AsFd::as_fd(&self.0), None)
                .expect("the thread enters the namespace");
            work()
        })
    }

    /// Runs a shell script in the namespace.
    pub fn run(&self, script: &str) {
        let output = self.enter(|| Command::new("sh").args(["-ec", script]).output());
        let output = output.expect("sh starts");
        assert!(
            output.status.success(),
            "`{script}` failed: {}. On Debian, run `apt-get install iproute2 iptables nftables`. {OPT_OUT}",
            String::from_utf8_lossy(&output.stderr).trim()
        );
    }
}

fn on_new_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|scope| scope.spawn(work).join())
        .unwrap_or_else(|panic| resume_unwind(panic))
}

#[cfg(target_os = "linux")]
#[expect(deprecated, reason = "only the flag FILES makes the call unsafe")]
fn unshare() -> io::Result<File> {
    rustix::thread::unshare(rustix::thread::UnshareFlags::NEWNET)?;
    File::open("/proc/thread-self/ns/net")
}

#[cfg(not(target_os = "linux"))]
fn unshare() -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}
