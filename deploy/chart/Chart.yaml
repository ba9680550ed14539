apiVersion: v2
name: brigade
description: A distributed rate limiter
type: application
version: 0.5.0
appVersion: 0.5.0
