# Hetzner Cloud servers. Copy this module and adapt it. See docs/guides/clouds.md for how skep uses modules.
#
#   export HCLOUD_TOKEN=…
#   cloud: {program: hetzner, zones: [fsn1, nbg1, hel1], machine: {type: cx23, image: debian-12}}
#   engine: {config: {default-network-opts: {overlay: {com.docker.network.driver.mtu: "1450"}}}}
#
# The engine setting is required: Hetzner's private networks have an MTU of 1450, which is below Docker's default.
#
# Tested with provider 1.68 against a mock API, and not yet run on Hetzner.

terraform {
  required_providers {
    hcloud = {
      source  = "hetznercloud/hcloud"
      version = "~> 1.63"
    }
  }
}

variable "machines" {
  type = map(object({
    id        = string
    zone      = string
    settings  = object({ type = string, image = string })
    user_data = string
    tags      = map(string)
  }))
}

resource "hcloud_server" "machine" {
  for_each     = var.machines
  name         = each.key
  location     = each.value.zone
  server_type  = each.value.settings.type
  image        = each.value.settings.image
  user_data    = each.value.user_data
  labels       = each.value.tags
  firewall_ids = [hcloud_firewall.skep.id]
  network {
    subnet_id = hcloud_network_subnet.skep.id
    alias_ips = []
  }
  lifecycle {
    ignore_changes = all
  }
}

import {
  for_each = { for key, machine in var.machines : key => machine.id if machine.id != null }
  to       = hcloud_server.machine[each.key]
  id       = each.value
}

resource "hcloud_network" "skep" {
  name     = "skep"
  ip_range = "10.0.0.0/16"
}

resource "hcloud_network_subnet" "skep" {
  network_id   = hcloud_network.skep.id
  type         = "cloud"
  network_zone = "eu-central" # fsn1, nbg1 and hel1
  ip_range     = "10.0.0.0/20"
}

# Applies only to traffic from the internet. The machines reach each other over the private network.
resource "hcloud_firewall" "skep" {
  name = "skep"
  dynamic "rule" {
    for_each = ["22", "80", "443"]
    content {
      direction  = "in"
      protocol   = "tcp"
      port       = rule.value
      source_ips = ["0.0.0.0/0", "::/0"]
    }
  }
}

data "hcloud_servers" "all" {
  with_selector = "skep-owner"
}

output "machines" {
  value = [for server in data.hcloud_servers.all.servers : {
    id      = tostring(server.id)
    name    = server.name
    zone    = server.location
    address = server.ipv4_address
    # A server may be in other networks too.
    private = try([for network in server.network : network.ip if startswith(network.ip, "10.0.")][0], null)
    tags    = server.labels
    state   = lookup({ initializing = "starting", starting = "starting", off = "stopped", deleting = "deleting" }, server.status, "running")
  }]
}
