# opentofu: reads a secret and uses a key through the Vault provider. clients_test.py applies it.
terraform {
  required_providers {
    vault = { source = "registry.terraform.io/hashicorp/vault" }
  }
}

variable "skips" {
  type = bool
}

provider "vault" {
  skip_child_token = var.skips
}

data "vault_kv_secret_v2" "current" {
  mount = "secret"
  name  = "db"
}

data "vault_kv_secret_v2" "first" {
  mount   = "secret"
  name    = "db"
  version = 1
}

data "vault_generic_secret" "generic" {
  path = "secret/db"
}

data "vault_transit_encrypt" "encrypted" {
  backend   = "transit"
  key       = "k"
  plaintext = "hello"
}

data "vault_transit_decrypt" "decrypted" {
  backend    = "transit"
  key        = "k"
  ciphertext = data.vault_transit_encrypt.encrypted.ciphertext
}

output "passwords" {
  sensitive = true
  value = [
    data.vault_kv_secret_v2.current.data["password"],
    data.vault_kv_secret_v2.first.data["password"],
    data.vault_generic_secret.generic.data["password"],
  ]
}

output "version" {
  value = data.vault_kv_secret_v2.current.version
}

output "created" {
  value = data.vault_kv_secret_v2.current.created_time
}

output "plaintext" {
  sensitive = true
  value     = data.vault_transit_decrypt.decrypted.plaintext
}
