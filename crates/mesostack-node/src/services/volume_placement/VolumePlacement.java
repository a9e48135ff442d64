import java.util.Arrays;
import java.util.List;
import mesosphere.marathon.plugin.RunSpec;
import mesosphere.marathon.plugin.scheduler.SchedulerPlugin;
import org.apache.mesos.Protos.Offer;

/**
 * A plugin of Marathon that keeps new persistent volumes away from the agents without data disks.
 *
 * <p>It calls Marathon's methods by their names, since Marathon's classes can be in a container image, where the compiler does not
 * find them. volume_placement.rs has the same rule.
 */
public final class VolumePlacement implements SchedulerPlugin {
    private static final List<String> CHOOSING_OPERATORS = Arrays.asList("IS", "LIKE", "CLUSTER");
    private static final List<String> CHOOSING_FIELDS = Arrays.asList("group", "hostname", "@hostname");
    /** The name that stands for the agents without a group. */
    private static final String NO_GROUP = "-";

    private final List<String> groupsWithoutDisks = listOf("MESOSTACK_GROUPS_WITHOUT_DATA_DISKS");
    private final List<String> agentsWithoutDisks = listOf("MESOSTACK_AGENTS_WITHOUT_DATA_DISKS");
    private final boolean closesRootDisks = Boolean.parseBoolean(System.getenv("MESOSTACK_CLOSES_ROOT_DISKS"));

    @Override
    public boolean isMatch(Offer offer, RunSpec runSpec) {
        try {
            return !needsDataDisk(runSpec) || hasDataDisk(offer) || hasVolumeOf(offer, runSpec);
        } catch (ReflectiveOperationException | RuntimeException error) {
            // An exception would keep Marathon from launching anything. `mesostack status` names a volume on a root disk.
            System.err.println("mesostack's placement of volumes does not fit this Marathon, and accepts each agent: " + error);
            return true;
        }
    }

    private static List<String> listOf(String variable) {
        return Arrays.asList(System.getenv().getOrDefault(variable, "").split(","));
    }

    private boolean hasDataDisk(Object offer) throws ReflectiveOperationException {
        return !groupsWithoutDisks.contains(group(offer)) && !agentsWithoutDisks.contains(call(offer, "getHostname"));
    }

    private boolean needsDataDisk(Object runSpec) throws ReflectiveOperationException {
        return (Boolean) call(runSpec, "isResident") && !isCache(runSpec) && (closesRootDisks || !choosesAgents(runSpec));
    }

    private static boolean isCache(Object runSpec) throws ReflectiveOperationException {
        Object label = callWith(call(runSpec, "labels"), "get", "MESOSTACK_VOLUMES");
        return (Boolean) callWith(label, "contains", "cache");
    }

    private static boolean choosesAgents(Object runSpec) throws ReflectiveOperationException {
        Object constraints = call(runSpec, "constraints", "iterator");
        while ((Boolean) call(constraints, "hasNext")) {
            Object constraint = call(constraints, "next");
            if (CHOOSING_FIELDS.contains(call(constraint, "getField"))
                && CHOOSING_OPERATORS.contains(call(constraint, "getOperator").toString())
                && !call(constraint, "getValue").equals("")) {
                return true;
            }
        }
        return false;
    }

    private static String group(Object offer) throws ReflectiveOperationException {
        for (Object attribute : (List<?>) call(offer, "getAttributesList")) {
            if (call(attribute, "getName").equals("group")) {
                return (String) call(attribute, "getText", "getValue");
            }
        }
        return NO_GROUP;
    }

    /** Returns true if an instance can start again on the volume that it has. Marathon tries that before it creates a volume. */
    private static boolean hasVolumeOf(Object offer, Object runSpec) throws ReflectiveOperationException {
        String prefix = call(runSpec, "id", "safePath") + "#";
        for (Object resource : (List<?>) call(offer, "getResourcesList")) {
            String volume = (String) call(resource, "getDisk", "getPersistence", "getId");
            if (volume.startsWith(prefix)) {
                return true;
            }
        }
        return false;
    }

    /** Calls methods without arguments, each on the result of the previous method. */
    private static Object call(Object first, String... methods) throws ReflectiveOperationException {
        Object result = first;
        for (String method : methods) {
            result = result.getClass().getMethod(method).invoke(result);
        }
        return result;
    }

    private static Object callWith(Object target, String method, Object argument) throws ReflectiveOperationException {
        return target.getClass().getMethod(method, Object.class).invoke(target, argument);
    }
}
