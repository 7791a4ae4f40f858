# Proxmox virtual machines. Copy this module and adapt it. See docs/guides/clouds.md for how skep uses modules.
#
#   export PROXMOX_VE_ENDPOINT=https://pve1:8006/ PROXMOX_VE_API_TOKEN=… PROXMOX_VE_SSH_USERNAME=…
#   cloud: {program: proxmox, zones: [pve1, pve2], machine: {template: 9000, cores: 2, memory: 4096}}
#
# A zone is a Proxmox node. The template needs cloud-init, and the QEMU guest agent to report the IP address. The "local"
# storage of each node must accept snippets, which the provider uploads over SSH.
# Tested with provider 0.111 against a mock API, and not yet run on Proxmox.

terraform {
  required_providers {
    proxmox = {
      source  = "bpg/proxmox"
      version = "~> 0.100"
    }
  }
}

variable "machines" {
  type = map(object({
    id        = string
    zone      = string
    settings  = object({ template = number, cores = number, memory = number, template_node = optional(string) })
    user_data = string
    tags      = map(string)
  }))
}

resource "proxmox_virtual_environment_vm" "machine" {
  for_each  = var.machines
  name      = each.key
  node_name = each.value.zone
  # Tags are single strings, not key-value pairs.
  tags = sort([for key, value in each.value.tags : "${key}.${value}"])
  clone {
    vm_id     = each.value.settings.template
    node_name = each.value.settings.template_node # if omitted, every node must have the template
  }
  agent {
    enabled = true
    wait_for_ip {
      ipv4 = true
    }
  }
  cpu {
    cores = each.value.settings.cores
    type  = "x86-64-v2-AES"
  }
  memory {
    dedicated = each.value.settings.memory
  }
  initialization {
    user_data_file_id = proxmox_virtual_environment_file.user_data[each.key].id
    ip_config {
      ipv4 {
        address = "dhcp"
      }
    }
  }
  # Otherwise a VM with a hung kernel blocks the provider, and all other machines, for half an hour.
  stop_on_destroy = true
  lifecycle {
    ignore_changes = all
  }
}

resource "proxmox_virtual_environment_file" "user_data" {
  for_each     = var.machines
  node_name    = each.value.zone
  datastore_id = "local"
  content_type = "snippets"
  source_raw {
    file_name = "${each.key}.yaml"
    data      = each.value.user_data
  }
  lifecycle {
    ignore_changes = all
  }
}

import {
  for_each = { for key, machine in var.machines : key => "${machine.zone}/${machine.id}" if machine.id != null }
  to       = proxmox_virtual_environment_vm.machine[each.key]
  id       = each.value
}

data "proxmox_virtual_environment_vms" "all" {}

data "proxmox_virtual_environment_nodes" "all" {}

locals {
  vms    = data.proxmox_virtual_environment_vms.all.vms
  nodes  = data.proxmox_virtual_environment_nodes.all
  online = [for i, name in local.nodes.names : name if local.nodes.online[i]]
  # The list omits the VMs of a node that is down. They still exist, and return with the node.
  away = { for name, vm in proxmox_virtual_environment_vm.machine : name => vm if !contains(local.online, vm.node_name) }
  unlisted = [for name, vm in local.away : {
    vm_id     = vm.vm_id
    name      = name
    node_name = vm.node_name
    tags      = vm.tags
    status    = "running"
  } if !contains(local.vms[*].vm_id, vm.vm_id)]
}

output "machines" {
  value = [for vm in concat(local.unlisted, [for vm in local.vms : {
    vm_id     = vm.vm_id
    name      = vm.name
    node_name = vm.node_name
    tags      = vm.tags
    status    = vm.status
    }]) : {
    id   = tostring(vm.vm_id)
    name = vm.name
    zone = vm.node_name
    address = try([
      for address in flatten(proxmox_virtual_environment_vm.machine[vm.name].ipv4_addresses) : address if !startswith(address, "127.")
    ][0], null)
    tags  = { for tag in vm.tags : split(".", tag)[0] => split(".", tag)[1] if strcontains(tag, ".") }
    state = lookup({ stopped = "stopped", paused = "stopped" }, vm.status, "running")
  }]
}
