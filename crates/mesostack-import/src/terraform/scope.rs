//! Values that all modules of a configuration share, and the place of each module.

use std::{cell::Cell, path::Path, rc::Rc};

use hcl::Value;

use crate::{expression::Context, paths::absolute, syntax::Block};

/// Modules are evaluated anew when their arguments become known. More evaluations than this are not made.
const MAX_EVALUATIONS: usize = 2_000;

/// The scope in which a module is evaluated.
#[derive(Clone)]
pub(super) struct Scope {
    /// Absolute path of the folder in which Terraform runs.
    pub(super) root: String,
    pub(super) workspace: String,
    /// Calls that lead to the module.
    pub(super) address: String,
    evaluations_left: Rc<Cell<usize>>,
    /// The context whose steps all modules share.
    shared: Rc<Context>,
}

impl Scope {
    pub(super) fn new(root: &Path, workspace: &str) -> Self {
        let evaluations_left = Rc::new(Cell::new(MAX_EVALUATIONS));
        let root = absolute(".", root);
        let workspace = workspace.to_owned();
        Self { root, workspace, address: String::new(), evaluations_left, shared: Rc::new(Context::new()) }
    }

    /// Returns the scope of an instance of a called module.
    pub(super) fn inside(&self, call: &Block, key: &Value) -> Self {
        Self { address: format!("{}{}[{key}].", self.address, call.label(0)), ..self.clone() }
    }

    pub(super) fn new_context(&self) -> Context {
        self.shared.without_variables()
    }

    pub(super) fn count_evaluation(&self) {
        self.evaluations_left.set(self.evaluations_left.get().saturating_sub(1));
    }

    /// Returns whether no more modules are evaluated.
    pub(super) fn is_exhausted(&self) -> bool {
        self.evaluations_left.get() == 0
    }
}
