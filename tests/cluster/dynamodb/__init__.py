"""The DynamoDB API."""
