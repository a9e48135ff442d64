# The network, address, rules and machines that `mesostack apply --only infrastructure` creates. beside_terraform.py applies it.
# mesostack also creates a key pair, an affinity group, tags and user-data, which Terraform is spared.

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
variable "offering" { type = string }
variable "template" { type = string }
variable "allow" { type = string }
variable "masters" { type = number }
variable "agents" { type = number }
variable "job_timeout" { type = number }

locals {
  range = "172.16.0.0/24"
  masters = {
    for index in range(var.masters) : "mesos-master-${index + 1}" => { host = 20 + index, ssh_port = 1222 + index }
  }
  agents = {
    for index in range(var.agents) : "mesos-agent-${index + 1}" => { host = 100 + index, ssh_port = 2222 + index }
  }
  nodes = merge(local.masters, local.agents)
}

resource "cloudstack_network" "cluster" {
  name             = "subnet01"
  cidr             = local.range
  network_offering = "DefaultIsolatedNetworkOfferingWithSourceNatService"
  zone             = var.zone
}

resource "cloudstack_ipaddress" "cluster" {
  network_id = cloudstack_network.cluster.id
}

resource "cloudstack_instance" "node" {
  for_each         = local.nodes
  name             = each.key
  template         = var.template
  service_offering = var.offering
  network_id       = cloudstack_network.cluster.id
  ip_address       = cidrhost(local.range, each.value.host)
  zone             = var.zone

  # A machine that starts first makes the network acquire a second address, for source NAT.
  depends_on = [cloudstack_ipaddress.cluster]
}

resource "cloudstack_firewall" "cluster" {
  ip_address_id = cloudstack_ipaddress.cluster.id

  rule {
    cidr_list = [var.allow]
    protocol  = "tcp"
    ports     = ["1222-${1221 + var.masters}", "2222-${2221 + var.agents}", "5050", "8080"]
  }
}

resource "cloudstack_egress_firewall" "cluster" {
  network_id = cloudstack_network.cluster.id

  rule {
    cidr_list = [local.range]
    protocol  = "all"
  }
}

resource "cloudstack_port_forward" "ssh" {
  for_each      = local.nodes
  ip_address_id = cloudstack_ipaddress.cluster.id

  forward {
    protocol           = "tcp"
    private_port       = 22
    public_port        = each.value.ssh_port
    virtual_machine_id = cloudstack_instance.node[each.key].id
  }
}

resource "cloudstack_loadbalancer_rule" "masters" {
  for_each      = { mesos = 5050, marathon = 8080 }
  name          = each.key
  ip_address_id = cloudstack_ipaddress.cluster.id
  algorithm     = "roundrobin"
  public_port   = each.value
  private_port  = 10000 + each.value
  member_ids    = [for name in keys(local.masters) : cloudstack_instance.node[name].id]
}
