//! The calls that cause the recorded refusals.

use crate::kit;

/// The name of a recording, and the command and the parameters of a call.
pub(super) type Provocation = (&'static str, &'static str, &'static [(&'static str, &'static str)]);

/// Default parameters of a deployment.
pub(super) const DEPLOY: [(&str, &str); 4] = [
    ("zoneid", "{zone}"),
    ("serviceofferingid", "{offering}"),
    ("templateid", "{template}"),
    ("networkids", "{network}"),
];

/// Marks a parameter to omit.
pub(super) const LEFT_OUT: &str = "left out";

/// Names of the recordings, and the calls that cause the same refusal here.
pub(super) const PROVOKED: &[Provocation] = &[
    ("admin-only-command.user", "listHosts", &[]),
    ("listHosts.as-user", "listHosts", &[]),
    ("associateIpAddress.no-parameter", "associateIpAddress", &[]),
    ("associateIpAddress.zone-only", "associateIpAddress", &[("zoneid", "{zone}")]),
    (
        "assignToLoadBalancerRule.again",
        "assignToLoadBalancerRule",
        &[("id", "{lb}"), ("virtualmachineids", "{vm1}")],
    ),
    ("createAffinityGroup.bad-type", "createAffinityGroup", &[("name", "ag2"), ("type", "nonsense")]),
    (
        "createAffinityGroup.duplicate",
        "createAffinityGroup",
        &[("name", "ag1"), ("type", "host anti-affinity")],
    ),
    (
        "createEgressFirewallRule.cidr-outside",
        "createEgressFirewallRule",
        &[
            ("networkid", "{network}"),
            ("protocol", "tcp"),
            ("startport", "22"),
            ("endport", "22"),
            ("cidrlist", "192.168.99.0/24"),
        ],
    ),
    (
        "createEgressFirewallRule.duplicate",
        "createEgressFirewallRule",
        &[
            ("networkid", "{network}"),
            ("protocol", "tcp"),
            ("startport", "443"),
            ("endport", "443"),
            ("cidrlist", "10.1.5.0/24"),
        ],
    ),
    (
        "createFirewallRule.bad-cidr",
        "createFirewallRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("startport", "23"),
            ("endport", "23"),
            ("cidrlist", "10.0.0.0/99"),
        ],
    ),
    (
        "createFirewallRule.duplicate",
        "createFirewallRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("startport", "22"),
            ("endport", "22"),
            ("cidrlist", "10.0.0.0/8,192.168.0.0/16"),
        ],
    ),
    (
        "createFirewallRule.end-before-start",
        "createFirewallRule",
        &[("ipaddressid", "{address}"), ("protocol", "tcp"), ("startport", "30"), ("endport", "20")],
    ),
    (
        "createFirewallRule.overlap-range",
        "createFirewallRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("startport", "9005"),
            ("endport", "9020"),
            ("cidrlist", "0.0.0.0/0"),
        ],
    ),
    (
        "createLBStickinessPolicy.bad-method",
        "createLBStickinessPolicy",
        &[("lbruleid", "{lb}"), ("name", "stick2"), ("methodname", "Nonsense")],
    ),
    (
        "createLoadBalancerRule.bad-algorithm",
        "createLoadBalancerRule",
        &[
            ("publicipid", "{address}"),
            ("name", "web4"),
            ("algorithm", "random"),
            ("publicport", "8000"),
            ("privateport", "8081"),
        ],
    ),
    (
        "createLoadBalancerRule.same-port",
        "createLoadBalancerRule",
        &[
            ("publicipid", "{address}"),
            ("name", "web3"),
            ("algorithm", "source"),
            ("publicport", "443"),
            ("privateport", "8081"),
            ("openfirewall", "false"),
        ],
    ),
    (
        "createNetwork.bad-netmask",
        "createNetwork",
        &[
            ("name", "netbad"),
            ("gateway", "10.1.7.1"),
            ("netmask", "255.255.0.255"),
            ("zoneid", "{zone}"),
            ("networkofferingid", "{networkoffering}"),
        ],
    ),
    (
        "createNetwork.public-range",
        "createNetwork",
        &[
            ("name", "netbad"),
            ("gateway", "8.8.8.1"),
            ("netmask", "255.255.255.0"),
            ("zoneid", "{zone}"),
            ("networkofferingid", "{networkoffering}"),
        ],
    ),
    (
        "createPortForwardingRule.bad-protocol",
        "createPortForwardingRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "foo"),
            ("publicport", "9200"),
            ("privateport", "9200"),
            ("virtualmachineid", "{vm1}"),
        ],
    ),
    (
        "createPortForwardingRule.overlap-range",
        "createPortForwardingRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("publicport", "9005"),
            ("publicendport", "9020"),
            ("privateport", "9005"),
            ("privateendport", "9020"),
            ("virtualmachineid", "{vm1}"),
            ("openfirewall", "false"),
        ],
    ),
    (
        "createPortForwardingRule.port-70000",
        "createPortForwardingRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("publicport", "70000"),
            ("privateport", "9200"),
            ("virtualmachineid", "{vm1}"),
        ],
    ),
    (
        "createPortForwardingRule.port-text",
        "createPortForwardingRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("publicport", "abc"),
            ("privateport", "9200"),
            ("virtualmachineid", "{vm1}"),
        ],
    ),
    (
        "createPortForwardingRule.port-used-by-lb",
        "createPortForwardingRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("publicport", "443"),
            ("privateport", "22"),
            ("virtualmachineid", "{vm1}"),
            ("openfirewall", "false"),
        ],
    ),
    (
        "createPortForwardingRule.range-size-differs",
        "createPortForwardingRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("publicport", "9105"),
            ("publicendport", "9120"),
            ("privateport", "9105"),
            ("privateendport", "9110"),
            ("virtualmachineid", "{vm1}"),
            ("openfirewall", "false"),
        ],
    ),
    (
        "createPortForwardingRule.same-port",
        "createPortForwardingRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("publicport", "22"),
            ("privateport", "2222"),
            ("virtualmachineid", "{vm1}"),
            ("openfirewall", "false"),
        ],
    ),
    (
        "createPortForwardingRule.unknown-vm",
        "createPortForwardingRule",
        &[
            ("ipaddressid", "{address}"),
            ("protocol", "tcp"),
            ("publicport", "9201"),
            ("privateport", "9200"),
            ("virtualmachineid", "{nothing}"),
        ],
    ),
    ("createSSHKeyPair.duplicate-name", "createSSHKeyPair", &[("name", "kp1")]),
    (
        "createTags.bad-type",
        "createTags",
        &[
            ("resourceids", "{vm1}"),
            ("resourcetype", "Nonsense"),
            ("tags[0].key", "a"),
            ("tags[0].value", "b"),
        ],
    ),
    (
        "createTags.duplicate",
        "createTags",
        &[
            ("resourceids", "{vm1}"),
            ("resourcetype", "UserVm"),
            ("tags[0].key", "owner"),
            ("tags[0].value", "test"),
        ],
    ),
    (
        "createTemplate.running-vm",
        "createTemplate",
        &[("volumeid", "{volume1}"), ("name", "t"), ("displaytext", "t"), ("ostypeid", "1")],
    ),
    ("deleteAffinityGroup.unknown", "deleteAffinityGroup", &[("name", "nope")]),
    ("deleteNetwork.with-running-vm", "deleteNetwork", &[("id", "{network}")]),
    ("deleteNetwork.with-vms", "deleteNetwork", &[("id", "{network}")]),
    ("deleteNetwork.with-running-vm-forced", "deleteNetwork", &[("id", "{network}"), ("forced", "true")]),
    ("deleteSSHKeyPair.unknown", "deleteSSHKeyPair", &[("name", "nope")]),
    (
        "deleteTags.unknown-key",
        "deleteTags",
        &[("resourceids", "{vm1}"), ("resourcetype", "UserVm"), ("tags[0].key", "nope")],
    ),
    ("deployVirtualMachine.bad-hostname", "deployVirtualMachine", &[("name", "bad_name!")]),
    ("deployVirtualMachine.duplicate-name", "deployVirtualMachine", &[("name", "vm1")]),
    (
        "deployVirtualMachine.hostname-too-long",
        "deployVirtualMachine",
        &[("name", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")],
    ),
    ("deployVirtualMachine.ip-in-use", "deployVirtualMachine", &[("name", "e1"), ("ipaddress", "10.1.5.50")]),
    (
        "deployVirtualMachine.ip-is-broadcast",
        "deployVirtualMachine",
        &[("name", "e2"), ("ipaddress", "10.1.5.255")],
    ),
    (
        "deployVirtualMachine.ip-is-gateway",
        "deployVirtualMachine",
        &[("name", "e3"), ("ipaddress", "10.1.5.1")],
    ),
    (
        "deployVirtualMachine.ip-malformed",
        "deployVirtualMachine",
        &[("name", "e4"), ("ipaddress", "10.1.5.999")],
    ),
    (
        "deployVirtualMachine.ip-outside-cidr",
        "deployVirtualMachine",
        &[("name", "e5"), ("ipaddress", "10.9.9.9")],
    ),
    ("deployVirtualMachine.no-template", "deployVirtualMachine", &[("templateid", LEFT_OUT)]),
    ("deployVirtualMachine.no-network", "deployVirtualMachine", &[("networkids", LEFT_OUT)]),
    ("deployVirtualMachine.unknown-affinity", "deployVirtualMachine", &[("affinitygroupids", "{nothing}")]),
    ("deployVirtualMachine.unknown-keypair", "deployVirtualMachine", &[("keypair", "nope")]),
    ("deployVirtualMachine.unknown-network", "deployVirtualMachine", &[("networkids", "{nothing}")]),
    ("deployVirtualMachine.unknown-offering", "deployVirtualMachine", &[("serviceofferingid", "{nothing}")]),
    ("deployVirtualMachine.unknown-template", "deployVirtualMachine", &[("templateid", "{nothing}")]),
    (
        "deployVirtualMachine.userdata-not-base64",
        "deployVirtualMachine",
        &[("userdata", "this is not base64 !!!")],
    ),
    (
        "destroyVirtualMachine.expunge-as-user",
        "destroyVirtualMachine",
        &[("id", "{vm1}"), ("expunge", "true")],
    ),
    ("disassociateIpAddress.sourcenat", "disassociateIpAddress", &[("id", "{sourcenat}")]),
    ("deleteTemplate.featured-of-other", "deleteTemplate", &[("id", "{template}")]),
    ("listTemplates.all-as-user", "listTemplates", &[("templatefilter", "all")]),
    ("listTemplates.bad-filter", "listTemplates", &[("templatefilter", "nonsense")]),
    ("listTemplates.no-filter", "listTemplates", &[]),
    ("malformed-uuid.listVirtualMachines", "listVirtualMachines", &[("id", "not-a-uuid")]),
    ("missing-parameter.createNetwork", "createNetwork", &[("name", "x")]),
    ("page-without-pagesize", "listVirtualMachines", &[("page", "1")]),
    ("pagesize-above-max", "listVirtualMachines", &[("page", "1"), ("pagesize", "501")]),
    ("pagesize-minus1", "listVirtualMachines", &[("page", "1"), ("pagesize", "-1")]),
    ("pagesize-text", "listVirtualMachines", &[("page", "1"), ("pagesize", "abc")]),
    ("pagesize-without-page", "listVirtualMachines", &[("pagesize", "2")]),
    ("rebootVirtualMachine.stopped", "rebootVirtualMachine", &[("id", "{vm2}")]),
    ("recoverVirtualMachine.as-user", "recoverVirtualMachine", &[("id", "{vm1}")]),
    ("registerSSHKeyPair.bad-key", "registerSSHKeyPair", &[("name", "kpbad"), ("publickey", "not a key")]),
    (
        "resetSSHKeyForVirtualMachine.running",
        "resetSSHKeyForVirtualMachine",
        &[("id", "{vm1}"), ("keypair", "kp1")],
    ),
    (
        "resetSSHKeyForVirtualMachine.unknown",
        "resetSSHKeyForVirtualMachine",
        &[("id", "{vm2}"), ("keypair", "nope")],
    ),
    ("restartNetwork.allocated", "restartNetwork", &[("id", "{allocated}"), ("cleanup", "false")]),
    ("startVirtualMachine.running", "startVirtualMachine", &[("id", "{vm1}")]),
    ("unknown-uuid.deleteNetwork", "deleteNetwork", &[("id", "{nothing}")]),
    ("unknown-uuid.listLoadBalancerRuleInstances", "listLoadBalancerRuleInstances", &[("id", "{nothing}")]),
    ("unknown-uuid.listNetworks", "listNetworks", &[("id", "{nothing}")]),
    ("unknown-uuid.listPortForwardingRules", "listPortForwardingRules", &[("ipaddressid", "{nothing}")]),
    ("unknown-uuid.listTemplates", "listTemplates", &[("id", "{nothing}"), ("templatefilter", "executable")]),
    ("unknown-uuid.listVirtualMachines", "listVirtualMachines", &[("id", "{nothing}")]),
    ("unknown-uuid.queryAsyncJobResult", "queryAsyncJobResult", &[("jobid", "{nothing}")]),
    ("unknown-uuid.startVirtualMachine", "startVirtualMachine", &[("id", "{nothing}")]),
    (
        "copyTemplate.same-zone",
        "copyTemplate",
        &[("id", "{golden}"), ("sourcezoneid", "{zone}"), ("destzoneid", "{zone}")],
    ),
    (
        "createLBHealthCheckPolicy",
        "createLBHealthCheckPolicy",
        &[("lbruleid", "{lb}"), ("pingpath", "/health")],
    ),
    ("deleteTemplate.others-featured-forced", "deleteTemplate", &[("id", "{template}"), ("forced", "true")]),
    ("expungeVirtualMachine.as-user", "expungeVirtualMachine", &[("id", "{vm2}")]),
    (
        "missing-parameter",
        "deployVirtualMachine",
        &[
            ("zoneid", LEFT_OUT),
            ("serviceofferingid", LEFT_OUT),
            ("templateid", LEFT_OUT),
            ("networkids", LEFT_OUT),
        ],
    ),
    (
        "registerSSHKeyPair.duplicate-name",
        "registerSSHKeyPair",
        &[("name", "kp1"), ("publickey", kit::PUBLIC_KEY)],
    ),
    (
        "registerSSHKeyPair.duplicate-key-other-name",
        "registerSSHKeyPair",
        &[("name", "kp3"), ("publickey", kit::PUBLIC_KEY)],
    ),
    ("updateVMAffinityGroup.running", "updateVMAffinityGroup", &[("id", "{vm1}"), ("affinitygroupids", "")]),
];

/// The same for calls by the root admin.
pub(super) const PROVOKED_BY_ADMIN: &[Provocation] = &[
    (
        "deployVirtualMachine.ip-in-use.admin",
        "deployVirtualMachine",
        &[("account", "alice"), ("domainid", "{domain}"), ("ipaddress", "10.1.5.50")],
    ),
    (
        "deployVirtualMachine.ip-is-gateway.admin",
        "deployVirtualMachine",
        &[("account", "alice"), ("domainid", "{domain}"), ("ipaddress", "10.1.5.1")],
    ),
    (
        "deployVirtualMachine.ip-outside-cidr.admin",
        "deployVirtualMachine",
        &[("account", "alice"), ("domainid", "{domain}"), ("ipaddress", "10.9.9.9")],
    ),
    ("deployVirtualMachine.other-accounts-network", "deployVirtualMachine", &[]),
];
