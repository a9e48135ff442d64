//! The effects of steps. Each command names the effects that its plans may have.

/// The most serious change that a step makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Waits or checks, and changes nothing.
    Waits,
    WritesTags,
    /// Creates or removes a resource that holds no data and admits nobody, such as a key pair. Closing a port counts too.
    ChangesResources,
    /// Creates a rule that lets connections in.
    OpensAccess,
    /// Adds or removes an operator.
    ChangesOperators,
    CreatesMachine,
    /// Starts a machine, attaches the machine's disk, or lets agents take tasks.
    StartsNodes,
    /// Changes the files or the services of nodes.
    ConfiguresNodes,
    /// Moves tasks between agents, or takes an agent out of Mesos.
    MovesTasks,
    /// Ends all tasks, or stops a machine.
    StopsNodes,
    /// Removes a node's machine, its tags or its vote. Another step can give the node a new machine.
    RemovesNode,
    /// Gives up the data of all masters.
    DisbandsMasters,
    /// Gives an agent another data disk, and keeps the earlier disk.
    RestoresDisk,
    /// Creates, attaches or deletes a disk that only has a copy of a snapshot.
    UsesTemporaryDisk,
    DeletesDisk,
    /// Deletes a snapshot policy, or lets the policy keep fewer snapshots.
    ReducesPolicy,
    TakesSnapshot,
    DeletesSnapshot,
    /// Turns `cluster.prevent_destroy` off.
    AllowsDestruction,
}
