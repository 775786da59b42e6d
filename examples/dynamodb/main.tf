# Creates a table on the cluster of `make run`. The skip_ options keep the provider from asking AWS who you are.
#
#     export AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any
#     terraform init && terraform apply

provider "aws" {
  region                      = "us-east-1"
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
  endpoints {
    dynamodb = "http://127.0.0.1:9001"
  }
}

resource "aws_dynamodb_table" "sessions" {
  name         = "sessions"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "id"
  attribute {
    name = "id"
    type = "S"
  }
}
