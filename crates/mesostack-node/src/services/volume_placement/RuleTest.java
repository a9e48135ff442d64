import java.util.List;
import mesosphere.marathon.plugin.RunSpec;
import org.apache.mesos.Protos.Offer;

/** A caller of the plugin for tests.rs, with the methods that the plugin uses of Marathon's classes. */
public final class RuleTest {
    /** Prints the plugin's answer for each argument. An argument has the fields of a Case, with commas between them. */
    public static void main(String[] cases) {
        for (String text : cases) {
            Case one = new Case(text.split(",", -1));
            System.out.println(new VolumePlacement().isMatch(one, one));
        }
    }

    public static final class Case extends Offer implements RunSpec {
        private final boolean isResident;
        private final String label;
        private final Constraint constraint;
        private final String group;
        private final String offeredVolume;

        Case(String[] fields) {
            isResident = Boolean.parseBoolean(fields[0]);
            label = fields[1];
            constraint = new Constraint(fields[2], fields[3], fields[4]);
            group = fields[5];
            offeredVolume = fields[6];
        }

        public boolean isResident() { return isResident; }
        public Value labels() { return new Value(label); }
        public Constraint constraints() { return constraint; }
        public String getHostname() { return group + "-agent"; }
        public Value id() { return new Value("db"); }
        public List<Value> getAttributesList() { return group.isEmpty() ? List.of() : List.of(new Value(group)); }
        public List<Value> getResourcesList() { return List.of(new Value(offeredVolume)); }
    }

    /** A label, an id, an attribute or a resource. */
    public static final class Value {
        private final String text;

        Value(String text) { this.text = text; }

        public Value get(Object key) { return key.equals("MESOSTACK_VOLUMES") ? this : new Value(""); }
        public boolean contains(Object value) { return text.equals(value); }
        public String safePath() { return text; }
        public String getName() { return "group"; }
        public Value getText() { return this; }
        public String getValue() { return text; }
        public Value getDisk() { return this; }
        public Value getPersistence() { return this; }
        public String getId() { return text; }
    }

    /** A constraint, and the set that has only this constraint. */
    public static final class Constraint {
        private final String field;
        private final String operator;
        private final String value;
        private boolean isRead;

        Constraint(String field, String operator, String value) {
            this.field = field;
            this.operator = operator;
            this.value = value;
        }

        public Constraint iterator() { return this; }
        public boolean hasNext() { return !isRead; }
        public String getField() { return field; }
        public String getOperator() { return operator; }
        public String getValue() { return value; }

        public Constraint next() {
            isRead = true;
            return this;
        }
    }
}
