apiVersion: v2
name: brigade
description: A distributed rate limiter
type: application
version: 0.2.0
appVersion: 0.2.0
