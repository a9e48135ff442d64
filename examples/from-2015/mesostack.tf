# A cluster as people described it for Terraform 0.6. docs/start/coming-from-packer-and-terraform.md shows what replaces it.

variable "cs_api_url" {
    description = "Address of the CloudStack API. Usually given as TF_VAR_cs_api_url"
}

variable "cs_api_key" {
    description = "API key"
}

variable "cs_secret_key" {
    description = "Secret key"
}

variable "cs_zone" {
    description = "Name of the zone"
}

variable "cs_key_name" {
    description = "SSH key pair of all machines"
    default = "ubuntu"
}

variable "cs_ssh_private_key_file" {
    description = "File with the private key of that pair"
    default = "./ubuntu.pem"
}

variable "cs_ssh_user" {
    description = "Login name of the image"
    default = "ubuntu"
}

variable "cs_network_name" {
    description = "Name of the new network"
    default = "subnet01"
}

variable "cs_nw_cidr_block" {
    description = "Addresses of the new network"
    default = "172.16.0.0/24"
}

variable "cs_image" {
    description = "Template that Packer has built"
    default = "Ubuntu1404_mesos"
}

variable "cs_instance_basename" {
    description = "Start of the names of the machines"
    default = "vm"
}

variable "num_masters" {
    description = "Number of masters"
    default = "3"
}

variable "num_slaves" {
    description = "Number of slaves"
    default = "3"
}

variable "master_instance_type" {
    description = "Service offering of the masters"
    default = "t1.medium"
}

variable "slave_instance_type" {
    description = "Service offering of the slaves"
    default = "t1.medium"
}

variable "master_instance_ip_start" {
    description = "Last number of the address of the first master"
    default = "20"
}

variable "master_ssh_port_start" {
    description = "Public port for SSH to the first master"
    default = "1222"
}

variable "slave_ssh_port_start" {
    description = "Public port for SSH to the first slave"
    default = "2222"
}

provider "cloudstack" {
    api_url = "${var.cs_api_url}"
    api_key = "${var.cs_api_key}"
    secret_key = "${var.cs_secret_key}"
    timeout = 1200
}

resource "cloudstack_network" "mesos" {
    name = "${var.cs_network_name}"
    display_text = "Mesos"
    cidr = "${var.cs_nw_cidr_block}"
    network_offering = "DefaultIsolatedNetworkOfferingWithSourceNatService"
    zone = "${var.cs_zone}"
}

resource "cloudstack_ipaddress" "mesos" {
    network = "${cloudstack_network.mesos.id}"
}

resource "cloudstack_instance" "master" {
    count = "${var.num_masters}"
    name = "${var.cs_instance_basename}-master-${count.index}"
    template = "${var.cs_image}"
    service_offering = "${var.master_instance_type}"
    network = "${cloudstack_network.mesos.id}"
    ipaddress = "${format(\"172.16.0.%d\", var.master_instance_ip_start + count.index)}"
    keypair = "${var.cs_key_name}"
    zone = "${var.cs_zone}"
    expunge = "true"
}

resource "cloudstack_instance" "slave" {
    count = "${var.num_slaves}"
    name = "${var.cs_instance_basename}-slave-${count.index}"
    template = "${var.cs_image}"
    service_offering = "${var.slave_instance_type}"
    network = "${cloudstack_network.mesos.id}"
    keypair = "${var.cs_key_name}"
    zone = "${var.cs_zone}"
    expunge = "true"
}

resource "cloudstack_firewall" "mesos" {
    ipaddress = "${cloudstack_ipaddress.mesos.id}"

    rule {
        source_cidr = "0.0.0.0/0"
        protocol = "tcp"
        ports = ["1222-1321", "2222-3221", "5050", "8080"]
    }
}

resource "cloudstack_port_forward" "master" {
    count = "${var.num_masters}"
    ipaddress = "${cloudstack_ipaddress.mesos.id}"

    forward {
        protocol = "tcp"
        private_port = "22"
        public_port = "${var.master_ssh_port_start + count.index}"
        virtual_machine = "${element(cloudstack_instance.master.*.name, count.index)}"
    }

    connection {
        host = "${cloudstack_ipaddress.mesos.ipaddress}"
        port = "${var.master_ssh_port_start + count.index}"
        user = "${var.cs_ssh_user}"
        key_file = "${var.cs_ssh_private_key_file}"
    }

    provisioner "remote-exec" {
        inline = ["sudo ./start-master.sh ${join(\",\", cloudstack_instance.master.*.ipaddress)}"]
    }
}

resource "cloudstack_port_forward" "slave" {
    count = "${var.num_slaves}"
    ipaddress = "${cloudstack_ipaddress.mesos.id}"

    forward {
        protocol = "tcp"
        private_port = "22"
        public_port = "${var.slave_ssh_port_start + count.index}"
        virtual_machine = "${element(cloudstack_instance.slave.*.name, count.index)}"
    }
}

resource "cloudstack_port_forward" "interfaces" {
    ipaddress = "${cloudstack_ipaddress.mesos.id}"

    forward {
        protocol = "tcp"
        private_port = "5050"
        public_port = "5050"
        virtual_machine = "${element(cloudstack_instance.master.*.name, 0)}"
    }

    forward {
        protocol = "tcp"
        private_port = "8080"
        public_port = "8080"
        virtual_machine = "${element(cloudstack_instance.master.*.name, 0)}"
    }
}

output "public_ip" {
    value = "${cloudstack_ipaddress.mesos.ipaddress}"
}
