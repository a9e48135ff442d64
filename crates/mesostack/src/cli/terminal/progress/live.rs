//! The live tree. A thread draws it several times a second, so that the sender of an event never waits for the terminal.

use std::{
    io::Stderr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
        mpsc::{RecvTimeoutError, Sender, channel},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

use console::Term;
use mesostack_messages::events::{Event, Listener};
use mesostack_timeline::StepDurations;

use super::{run_state::RunState, screen::Screen};

/// Time between two drawings.
const REDRAW_INTERVAL: Duration = Duration::from_millis(125);

/// The state of the tree below the finished lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Tree {
    Shown,
    Hidden,
}

/// Draws the tree on standard error, from the first event on.
#[derive(Debug)]
pub(super) struct Live {
    shared: Arc<Shared>,
    drawing: Mutex<Option<RedrawThread>>,
}

/// State that the senders of events and the drawing thread share.
#[derive(Debug)]
struct Shared {
    started: Instant,
    state: Mutex<State>,
    /// Set after a panic. Nothing is drawn any more.
    panicked: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    run: RunState,
    /// Lines that stay on the terminal and are not written yet.
    permanent_lines: Vec<String>,
}

/// The thread that draws until the sender is dropped.
#[derive(Debug)]
struct RedrawThread {
    ending: Sender<()>,
    thread: JoinHandle<()>,
}

impl Live {
    /// Makes the tree. The first event starts the drawing.
    pub(super) fn new() -> Self {
        let started = Instant::now();
        let state = Mutex::default();
        let panicked = AtomicBool::new(false);
        Self { shared: Arc::new(Shared { started, state, panicked }), drawing: Mutex::default() }
    }

    /// Stops drawing at the first panic, so that its message stays readable.
    pub(super) fn stop_drawing_on_panic(&self) {
        let shared = Arc::downgrade(&self.shared);
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if let Some(shared) = shared.upgrade() {
                shared.panicked.store(true, Ordering::SeqCst);
            }
            usual(panic);
        }));
    }

    /// Removes the tree from the terminal. The next event draws it again.
    pub(super) fn finish(&self) {
        let drawing = self.drawing.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(RedrawThread { ending, thread }) = drawing {
            drop(ending);
            let _ = thread.join();
        }
    }

    pub(super) fn expect(&self, figures: StepDurations) {
        self.shared.state().run.expect(figures);
    }

    /// Shows that the run is stopping.
    pub(super) fn stopping(&self) {
        self.shared.state().run.stopping = true;
    }

    fn draw(&self) {
        let mut drawing = self.drawing.lock().unwrap_or_else(PoisonError::into_inner);
        drawing.get_or_insert_with(|| RedrawThread::start(self.shared.clone()));
    }
}

impl Listener for Live {
    fn on_event(&self, event: Event) {
        {
            let now = self.shared.started.elapsed();
            let mut state = self.shared.state();
            let lines = state.run.on_event(event, now);
            state.permanent_lines.extend(lines);
        }
        self.draw();
    }
}

impl RedrawThread {
    fn start(shared: Arc<Shared>) -> Self {
        let (ending, ended) = channel();
        let thread = std::thread::spawn(move || {
            let mut screen = Screen::new(std::io::stderr());
            while let Err(RecvTimeoutError::Timeout) = ended.recv_timeout(REDRAW_INTERVAL) {
                shared.draw(&mut screen, Tree::Shown);
            }
            shared.draw(&mut screen, Tree::Hidden);
        });
        Self { ending, thread }
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn draw(&self, screen: &mut Screen<Stderr>, tree: Tree) {
        if self.panicked.load(Ordering::SeqCst) {
            return;
        }
        let (height, width) = Term::stderr().size();
        let height = usize::from(height);
        let width = usize::from(width);
        // The tree uses at most half of the terminal, so that finished lines stay visible. An empty line and the cursor need a
        // row each. The last column stays empty, since terminals wrap a full line at different times.
        let most = (height / 2).max(4).min(height.saturating_sub(2));
        let mut state = self.state();
        let tree_lines = match tree {
            Tree::Shown => state.run.tree_lines(self.started.elapsed(), width.saturating_sub(1), most),
            Tree::Hidden => Vec::new(),
        };
        let permanent_lines = std::mem::take(&mut state.permanent_lines);
        drop(state);
        let _ = screen.draw(&permanent_lines, &tree_lines, width);
    }
}
