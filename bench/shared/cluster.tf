# The security group, rules and machines that `mesostack apply --only infrastructure` creates in a shared network with security groups.
# mesostack also creates two groups for its tags, a key pair, an affinity group and user-data, which Terraform is spared.

terraform {
  required_providers {
    cloudstack = {
      source  = "cloudstack/cloudstack"
      version = "0.6.0"
    }
  }
}

# The address and the keys are in CLOUDSTACK_API_URL, CLOUDSTACK_API_KEY and CLOUDSTACK_SECRET_KEY.
provider "cloudstack" {
  timeout = var.job_timeout
}

variable "zone" { type = string }
variable "network_id" { type = string }
variable "offering" { type = string }
variable "template" { type = string }
variable "allow" { type = string }
variable "masters" { type = number }
variable "agents" { type = number }
variable "job_timeout" { type = number }

locals {
  masters = [for index in range(var.masters) : "mesos-master-${index + 1}"]
  agents  = [for index in range(var.agents) : "mesos-agent-${index + 1}"]
}

resource "cloudstack_security_group" "nodes" {
  name = "nodes"
}

resource "cloudstack_security_group_rule" "nodes" {
  security_group_id = cloudstack_security_group.nodes.id

  rule {
    cidr_list = [var.allow]
    protocol  = "tcp"
    ports     = ["22", "5050", "8080"]
  }

  rule {
    user_security_group_list = [cloudstack_security_group.nodes.name]
    protocol                 = "udp"
    ports                    = ["507-508"]
  }
}

resource "cloudstack_instance" "node" {
  for_each           = toset(concat(local.masters, local.agents))
  name               = each.key
  template           = var.template
  service_offering   = var.offering
  network_id         = var.network_id
  security_group_ids = [cloudstack_security_group.nodes.id]
  zone               = var.zone
}
