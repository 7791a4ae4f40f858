# DigitalOcean Droplets. Copy this module and adapt it. See docs/guides/clouds.md for how skep uses modules.
#
#   export DIGITALOCEAN_TOKEN=…
#   cloud: {program: digitalocean, zones: [fra1], machine: {type: s-2vcpu-4gb, image: debian-12-x64}}
#
# Use one region per cluster: Droplets in different regions share no private network.
# Written from the provider's documentation (2.99), and not yet run on DigitalOcean.

terraform {
  required_providers {
    digitalocean = {
      source  = "digitalocean/digitalocean"
      version = "~> 2.50"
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

resource "digitalocean_droplet" "machine" {
  for_each  = var.machines
  name      = each.key
  region    = each.value.zone
  size      = each.value.settings.type
  image     = each.value.settings.image
  user_data = each.value.user_data
  # Tags are single strings, not key-value pairs.
  tags = concat([digitalocean_tag.skep.id], [for key, value in each.value.tags : "${key}:${value}"])
  lifecycle {
    ignore_changes = all
  }
}

import {
  for_each = { for key, machine in var.machines : key => machine.id if machine.id != null }
  to       = digitalocean_droplet.machine[each.key]
  id       = each.value
}

resource "digitalocean_tag" "skep" {
  name = "skep"
}

resource "digitalocean_firewall" "skep" {
  name = "skep"
  tags = [digitalocean_tag.skep.id]
  dynamic "inbound_rule" {
    for_each = ["22", "80", "443"]
    content {
      protocol         = "tcp"
      port_range       = inbound_rule.value
      source_addresses = ["0.0.0.0/0", "::/0"]
    }
  }
  # Allow all TCP and UDP traffic between the Droplets, and outbound.
  dynamic "inbound_rule" {
    for_each = ["tcp", "udp"]
    content {
      protocol    = inbound_rule.value
      port_range  = "1-65535"
      source_tags = [digitalocean_tag.skep.id]
    }
  }
  dynamic "outbound_rule" {
    for_each = ["tcp", "udp"]
    content {
      protocol              = outbound_rule.value
      port_range            = "1-65535"
      destination_addresses = ["0.0.0.0/0", "::/0"]
    }
  }
}

data "digitalocean_account" "own" {}

data "digitalocean_droplets" "all" {
  filter {
    key    = "tags"
    values = ["skep"]
  }
}

output "account" {
  value = data.digitalocean_account.own.uuid
}

output "machines" {
  value = [for droplet in data.digitalocean_droplets.all.droplets : {
    id        = tostring(droplet.id)
    name      = droplet.name
    zone      = droplet.region
    address   = droplet.ipv4_address
    private   = droplet.ipv4_address_private
    createdAt = droplet.created_at
    tags      = { for tag in droplet.tags : split(":", tag)[0] => split(":", tag)[1] if strcontains(tag, ":") }
    state     = lookup({ new = "starting", off = "stopped", archive = "stopped" }, droplet.status, "running")
  }]
}
