openapi: 3.0.3
info:
  title: Brigade HTTP API
  version: "1"
  description: >-
    Every node serves this API, and any node can answer any request. reference/http.md and reference/http-admin.md explain it with examples.
    A node that runs with `--users` needs an access token, and `x-permission` names the permission for each operation.
    HEAD works wherever GET does. Unknown fields in a request are errors. Later versions may add fields to replies.
  license: {name: Apache-2.0}
servers:
  - url: http://localhost:7422
security: [{}, {bearer: []}, {basic: []}]
tags:
  - {name: decisions, description: Take and return tokens.}
  - {name: limits, description: Define limits.}
  - {name: overrides, description: Change single keys and nodes by hand.}
  - {name: state, description: Inspect the cluster.}
  - {name: nodes, description: "Drain, remove and recover."}
  - {name: backup, description: "Back up and restore, one page at a time."}
  - {name: health, description: Probes and metrics.}
  - {name: dashboard, description: The web page.}

paths:
  /v1/acquire:
    post:
      operationId: acquire
      tags: [decisions]
      summary: Take tokens from one limit, or from several at once
      x-permission: decide
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AcquireRequest"}
      responses:
        "200":
          description: The request is admitted, or its `charge` was taken.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Decision"}
          headers:
            RateLimit: {$ref: "#/components/headers/RateLimit"}
            RateLimit-Policy: {$ref: "#/components/headers/RateLimit-Policy"}
            Retry-After: {$ref: "#/components/headers/Retry-After"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429":
          description: The request is refused.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Decision"}
          headers:
            RateLimit: {$ref: "#/components/headers/RateLimit"}
            RateLimit-Policy: {$ref: "#/components/headers/RateLimit-Policy"}
            Retry-After: {$ref: "#/components/headers/Retry-After"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/settle:
    post:
      operationId: settle
      tags: [decisions]
      summary: Report the actual cost of a reservation
      x-permission: decide
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/SettleRequest"}
      responses:
        "200":
          description: The reservation is settled.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Settlement"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/renew:
    post:
      operationId: renew
      tags: [decisions]
      summary: Keep a slot or a reservation, and report its cost so far
      x-permission: decide
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RenewRequest"}
      responses:
        "200":
          description: It is renewed.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Renewal"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/pause:
    post:
      operationId: pause
      tags: [decisions]
      summary: Refuse all requests of a limit or a key for a while
      x-permission: decide
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/PauseRequest"}
      responses:
        "200":
          description: How long the pause lasts.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Paused"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/used:
    post:
      operationId: used
      tags: [decisions]
      summary: Say what an undecided call of a quota has cost
      x-permission: decide
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/UsedRequest"}
      responses:
        "200":
          description: What became of the report.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/UsedResult"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/report:
    post:
      operationId: report
      tags: [decisions]
      summary: Report how requests of a limit with `adapt` ended
      x-permission: decide
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ReportRequest"}
      responses:
        "200":
          description: The outcomes are counted.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Reported"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/check/{limit}:
    parameters:
      - {$ref: "#/components/parameters/checkedLimit"}
    get:
      operationId: check
      tags: [decisions]
      summary: Take tokens on behalf of a proxy's visitor
      description: >-
        Every HTTP method has the same effect. In a proxy's configuration, put the options into the path, where a visitor
        cannot change them: `/v1/check/web&by=X-Api-Key`. The options `priority` and `route` work only there. See reference/proxies.md.
      x-permission: decide
      security: [{}, {proxyToken: []}]
      parameters:
        - {$ref: "#/components/parameters/by"}
        - {$ref: "#/components/parameters/checkedKey"}
        - {$ref: "#/components/parameters/cost"}
        - {$ref: "#/components/parameters/refuse"}
        - {$ref: "#/components/parameters/undecided"}
        - {$ref: "#/components/parameters/requestId"}
        - {$ref: "#/components/parameters/remote"}
        - {$ref: "#/components/parameters/checkHeaders"}
      responses:
        "200":
          description: Admitted, with an empty body. With `Brigade-Decision` set to `none` or `partial`, the body says why a limit was not decided.
          content:
            text/plain:
              schema: {type: string}
          headers:
            RateLimit: {$ref: "#/components/headers/RateLimit"}
            RateLimit-Policy: {$ref: "#/components/headers/RateLimit-Policy"}
            X-RateLimit-Limit: {$ref: "#/components/headers/X-RateLimit-Limit"}
            X-RateLimit-Remaining: {$ref: "#/components/headers/X-RateLimit-Remaining"}
            X-RateLimit-Reset: {$ref: "#/components/headers/X-RateLimit-Reset"}
            Brigade-Decision: {$ref: "#/components/headers/Brigade-Decision"}
        "403":
          description: Refused, also with `server_busy`, if `refuse=403`. A JSON error if a browser sent the request directly.
          content:
            text/plain:
              schema: {type: string}
            application/json:
              schema: {$ref: "#/components/schemas/Error"}
          headers:
            RateLimit: {$ref: "#/components/headers/RateLimit"}
            RateLimit-Policy: {$ref: "#/components/headers/RateLimit-Policy"}
            X-RateLimit-Limit: {$ref: "#/components/headers/X-RateLimit-Limit"}
            X-RateLimit-Remaining: {$ref: "#/components/headers/X-RateLimit-Remaining"}
            X-RateLimit-Reset: {$ref: "#/components/headers/X-RateLimit-Reset"}
            Retry-After: {$ref: "#/components/headers/Retry-After"}
            Brigade-Limit: {$ref: "#/components/headers/Brigade-Limit"}
            Brigade-Reason: {$ref: "#/components/headers/Brigade-Reason"}
            Brigade-Decision: {$ref: "#/components/headers/Brigade-Decision"}
        "429":
          description: Refused.
          content:
            text/plain:
              schema: {type: string}
          headers:
            RateLimit: {$ref: "#/components/headers/RateLimit"}
            RateLimit-Policy: {$ref: "#/components/headers/RateLimit-Policy"}
            X-RateLimit-Limit: {$ref: "#/components/headers/X-RateLimit-Limit"}
            X-RateLimit-Remaining: {$ref: "#/components/headers/X-RateLimit-Remaining"}
            X-RateLimit-Reset: {$ref: "#/components/headers/X-RateLimit-Reset"}
            Retry-After: {$ref: "#/components/headers/Retry-After"}
            Brigade-Limit: {$ref: "#/components/headers/Brigade-Limit"}
            Brigade-Reason: {$ref: "#/components/headers/Brigade-Reason"}
            Brigade-Decision: {$ref: "#/components/headers/Brigade-Decision"}
        "500":
          description: A limit was left out and the others admitted the request, if `refuse=403` and `undecided=503`.
          content:
            text/plain:
              schema: {type: string}
          headers:
            RateLimit: {$ref: "#/components/headers/RateLimit"}
            RateLimit-Policy: {$ref: "#/components/headers/RateLimit-Policy"}
            X-RateLimit-Limit: {$ref: "#/components/headers/X-RateLimit-Limit"}
            X-RateLimit-Remaining: {$ref: "#/components/headers/X-RateLimit-Remaining"}
            X-RateLimit-Reset: {$ref: "#/components/headers/X-RateLimit-Reset"}
            Brigade-Decision: {$ref: "#/components/headers/Brigade-Decision"}
        "503":
          description: Refused with the reason `server_busy`. With `Brigade-Decision`, there was no decision and the URL has `undecided=503`.
          content:
            text/plain:
              schema: {type: string}
          headers:
            Retry-After: {$ref: "#/components/headers/Retry-After"}
            Brigade-Limit: {$ref: "#/components/headers/Brigade-Limit"}
            Brigade-Reason: {$ref: "#/components/headers/Brigade-Reason"}
            Brigade-Decision: {$ref: "#/components/headers/Brigade-Decision"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/done/{limit}:
    parameters:
      - {$ref: "#/components/parameters/checkedLimit"}
    get:
      operationId: done
      tags: [decisions]
      summary: Tell that a visitor's request has ended
      description: Every HTTP method has the same effect. The options may be in the path, as for the check, and `route` must be. See reference/proxies.md.
      x-permission: decide
      security: [{}, {proxyToken: []}]
      parameters:
        - {$ref: "#/components/parameters/by"}
        - {$ref: "#/components/parameters/checkedKey"}
        - {$ref: "#/components/parameters/requestId"}
        - {$ref: "#/components/parameters/remote"}
        - {name: status, in: query, description: The HTTP status of the response., schema: {type: string, default: "200"}}
        - {name: outcome, in: query, description: Wins over the status., schema: {$ref: "#/components/schemas/Outcome"}}
        - {name: seconds, in: query, description: How long the request took., schema: {type: number, format: double, minimum: 0}}
      responses:
        "200":
          description: How many of the limits freed a slot, and how many took a report.
          content:
            application/json:
              schema:
                type: object
                required: [settled, reported]
                properties:
                  settled: {type: integer}
                  reported: {type: integer}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/limits:
    get:
      operationId: listLimits
      tags: [limits]
      summary: List the limit definitions
      x-permission: read
      parameters:
        - {$ref: "#/components/parameters/format"}
      responses:
        "200":
          description: The limits.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LimitsFile"}
            application/yaml:
              schema: {$ref: "#/components/schemas/LimitsFile"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    put:
      operationId: applyLimits
      tags: [limits]
      summary: Create or replace the limits of a file
      x-permission: operate
      parameters:
        - {$ref: "#/components/parameters/prune"}
        - {$ref: "#/components/parameters/erase"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/LimitsFile"}
          application/yaml:
            schema: {$ref: "#/components/schemas/LimitsFile"}
      responses:
        "200":
          description: The change is committed.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Change"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/limits/{limit}:
    parameters:
      - {$ref: "#/components/parameters/limitName"}
    get:
      operationId: getLimit
      tags: [limits]
      summary: Get one limit definition
      x-permission: read
      parameters:
        - {$ref: "#/components/parameters/format"}
      responses:
        "200":
          description: The limit. As YAML, it is a limits file with one entry.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Limit"}
            application/yaml:
              schema: {$ref: "#/components/schemas/LimitsFile"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    put:
      operationId: putLimit
      tags: [limits]
      summary: Create or replace one limit
      description: >-
        An omitted field is reset to its default.
      x-permission: operate
      parameters:
        - {$ref: "#/components/parameters/erase"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Limit"}
      responses:
        "200":
          description: The change is committed.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Change"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    delete:
      operationId: deleteLimit
      tags: [limits]
      summary: Delete one limit
      x-permission: operate
      parameters:
        - {$ref: "#/components/parameters/erase"}
      responses:
        "200":
          description: The change is committed.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Change"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/overrides:
    get:
      operationId: listOverrides
      tags: [overrides]
      summary: List all overrides
      x-permission: read
      parameters:
        - {name: limit, in: query, description: Only the overrides of this limit., schema: {type: string}}
      responses:
        "200":
          description: The overrides.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Overrides"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/overrides/{limit}:
    parameters:
      - {$ref: "#/components/parameters/limitName"}
      - {$ref: "#/components/parameters/key"}
    get:
      operationId: getKeyOverride
      tags: [overrides]
      summary: Get the override of a key, or the pin of an adaptive limit
      x-permission: read
      responses:
        "200":
          description: The override.
          content:
            application/json:
              schema:
                oneOf:
                  - {$ref: "#/components/schemas/KeyOverride"}
                  - {$ref: "#/components/schemas/NodeOverride"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    put:
      operationId: putKeyOverride
      tags: [overrides]
      summary: Give a key its own rate, block it, or pin an adaptive limit
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema:
              oneOf:
                - {$ref: "#/components/schemas/KeyOverrideRequest"}
                - {$ref: "#/components/schemas/PinRequest"}
      responses:
        "200":
          description: The override is in force.
          content:
            application/json:
              schema:
                oneOf:
                  - {$ref: "#/components/schemas/KeyOverride"}
                  - {$ref: "#/components/schemas/NodeOverride"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    delete:
      operationId: deleteKeyOverride
      tags: [overrides]
      summary: Remove the overrides of a key, or the pin of an adaptive limit
      x-permission: operate
      parameters:
        - {name: layer, in: query, description: "Remove this layer of the key, and not `override` and `timed`.", schema: {$ref: "#/components/schemas/LayerName"}}
      responses:
        "200":
          description: The override is removed.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ClearedOverride"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/overrides/{limit}/{node}:
    parameters:
      - {$ref: "#/components/parameters/limitName"}
      - {$ref: "#/components/parameters/node"}
    get:
      operationId: getNodeOverride
      tags: [overrides]
      summary: Get the override of a node
      x-permission: read
      responses:
        "200":
          description: The override.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/NodeOverride"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    put:
      operationId: putNodeOverride
      tags: [overrides]
      summary: Constrain a node's share of a spread limit
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NodeOverrideRequest"}
      responses:
        "200":
          description: The override is in force.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/NodeOverride"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    delete:
      operationId: deleteNodeOverride
      tags: [overrides]
      summary: Remove the override of a node
      x-permission: operate
      responses:
        "200":
          description: The override is removed.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ClearedOverride"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/reset:
    post:
      operationId: reset
      tags: [overrides]
      summary: Refill one bucket
      description: It needs `operate`, unless the limit has `client_reset`.
      x-permission: decide
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ResetRequest"}
      responses:
        "200":
          description: The bucket is full.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Reset"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/plan:
    parameters:
      - name: key
        in: query
        required: true
        schema: {type: string, minLength: 1, maxLength: 1024}
    put:
      operationId: setPlan
      tags: [overrides]
      summary: Put a key on a plan, in every limit that has a plan of that name
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/PlanRequest"}
      responses:
        "200":
          description: The key has the plan.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/PlanChanged"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    delete:
      operationId: clearPlan
      tags: [overrides]
      summary: Take a key off its plan, in every limit
      x-permission: operate
      parameters:
        - {name: at_period_end, in: query, description: When the key's period ends., schema: {type: boolean}}
      responses:
        "200":
          description: The key has no layer `plan`.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/PlanChanged"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/plans:
    get:
      operationId: listPlans
      tags: [overrides]
      summary: List the keys that have a plan, a calendar or a block
      x-permission: read
      parameters:
        - {name: limit, in: query, description: Only this limit., schema: {type: string}}
        - {name: key, in: query, description: Only this key. It needs `limit`., schema: {type: string}}
        - {name: odd_numbers, in: query, description: Only keys that a spreadsheet may rewrite as numbers., schema: {type: boolean}}
      responses:
        "200":
          description: An entry for each key and limit.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/PlanList"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    post:
      operationId: setPlans
      tags: [overrides]
      summary: Put many keys on their plans
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/PlanImport"}
      responses:
        "200":
          description: The keys have their plans, or with `check` they could have.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/PlansSet"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/block:
    parameters:
      - {name: key, in: query, required: true, schema: {type: string, minLength: 1, maxLength: 1024}}
    put:
      operationId: block
      tags: [overrides]
      summary: Block a key in every limit that has keys
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/BlockRequest"}
      responses:
        "200":
          description: The key is blocked.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/KeyChanged"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
    delete:
      operationId: unblock
      tags: [overrides]
      summary: Lift a key's block in every limit
      x-permission: operate
      responses:
        "200":
          description: The key has no layer `block`.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/KeyChanged"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/forget:
    parameters:
      - {name: key, in: query, required: true, schema: {type: string, minLength: 1, maxLength: 1024}}
    post:
      operationId: forget
      tags: [overrides]
      summary: Erase a key's terms and text
      x-permission: operate
      requestBody:
        required: false
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ForgetRequest"}
      responses:
        "200":
          description: The key is forgotten.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/KeyChanged"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/unban:
    post:
      operationId: unban
      tags: [overrides]
      summary: Lift a ban or a pause, and leave the bucket as it is
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/UnbanRequest"}
      responses:
        "200":
          description: The ban or pause is lifted.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Unbanned"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/credit:
    post:
      operationId: credit
      tags: [overrides]
      summary: Give a key tokens beyond its calendar quota, once for each id
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/CreditRequest"}
      responses:
        "200":
          description: The key has had this top-up, now or before.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Credited"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/transfer:
    post:
      operationId: transfer
      tags: [overrides]
      summary: Move tokens of a spread limit between two members
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/TransferRequest"}
      responses:
        "200":
          description: Tokens were moved.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Transfer"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/status:
    get:
      operationId: getStatus
      tags: [state]
      summary: Get the whole state of the cluster
      x-permission: read
      parameters:
        - {$ref: "#/components/parameters/top"}
        - {$ref: "#/components/parameters/search"}
      responses:
        "200":
          description: The state.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Status"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/members:
    get:
      operationId: listMembers
      tags: [state]
      summary: List the members
      x-permission: read
      responses:
        "200":
          description: The members.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Members"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/shards:
    get:
      operationId: listShards
      tags: [state]
      summary: List the shards
      x-permission: read
      responses:
        "200":
          description: The shards.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Shards"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/buckets/{limit}:
    parameters:
      - {$ref: "#/components/parameters/limitName"}
    get:
      operationId: getBuckets
      tags: [state]
      summary: Get one limit's tokens on each node
      x-permission: read
      responses:
        "200":
          description: The limit's state.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LimitState"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/bans:
    get:
      operationId: listBans
      tags: [state]
      summary: List the bans and pauses that hold now
      x-permission: read
      parameters:
        - {name: limit, in: query, description: Only this limit. `cl.throttle` stands for all of CL.THROTTLE., schema: {type: string}}
        - {name: key, in: query, description: Only this key., schema: {type: string}}
        - {name: max, in: query, description: The size of the page., schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {name: after, in: query, description: "`next` of the previous page.", schema: {type: string}}
      responses:
        "200":
          description: One page, in the order of the keys' hashes.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Bans"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/notices:
    get:
      operationId: listNotices
      tags: [state]
      summary: List the keys that have reached a part of their quota
      x-permission: read
      parameters:
        - {name: limit, in: query, description: Only this limit., schema: {type: string}}
        - {name: after, in: query, description: "`next` of the previous page.", schema: {type: string}}
      responses:
        "200":
          description: One page, oldest first.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Notices"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/refused/{limit}:
    parameters:
      - {$ref: "#/components/parameters/limitName"}
    get:
      operationId: listRefusedKeys
      tags: [state]
      summary: List the most refused keys of a per-key limit, or the customers that a limit's gates refused most
      x-permission: read
      responses:
        "200":
          description: The keys of the last 10 to 20 minutes, most refused first.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/RefusedKeys"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/usage/{limit}:
    parameters:
      - {$ref: "#/components/parameters/limitName"}
    get:
      operationId: listUsage
      tags: [state]
      summary: List what each key has used of a quota, or a limit's largest users
      x-permission: read
      parameters:
        - {name: top, in: query, description: Only the keys with the most use., schema: {type: integer, minimum: 1, maximum: 10000}}
        - {name: over, in: query, description: "Only the keys that have used so many percent of their quota. `top` then ranks by that.", schema: {type: integer, minimum: 0, maximum: 1000}}
        - {name: key, in: query, description: Only this key., schema: {type: string, minLength: 1, maxLength: 1024}}
        - {name: cursor, in: query, description: "`next` of the previous page.", schema: {type: string}}
      responses:
        "200":
          description: One page.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Usage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/explain:
    parameters:
      - name: key
        in: query
        required: true
        schema: {type: string, minLength: 1, maxLength: 1024}
    get:
      operationId: explainKey
      tags: [state]
      summary: Explain a key in every limit that has keys, or whose gate has refused it
      x-permission: read
      responses:
        "200":
          description: The explanations, by the names of their limits.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/KeyExplanations"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/explain/{limit}:
    parameters:
      - {$ref: "#/components/parameters/limitName"}
    get:
      operationId: explain
      tags: [state]
      summary: Show the terms of a limit or key, what is left, and its last refusal
      x-permission: read
      parameters:
        - name: key
          in: query
          description: Without a key, the limit as a whole is explained.
          schema: {type: string, minLength: 1, maxLength: 1024}
      responses:
        "200":
          description: The explanation. A field is null if it does not apply or is not known.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Explanation"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/events:
    get:
      operationId: listEvents
      tags: [state]
      summary: Get the audit log
      x-permission: read
      responses:
        "200":
          description: The last 50 changes, oldest first.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Events"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/history:
    get:
      operationId: getHistory
      tags: [state]
      summary: Get what this node has observed in the last hour, or since it started
      x-permission: read
      parameters:
        - {$ref: "#/components/parameters/top"}
        - {$ref: "#/components/parameters/search"}
      responses:
        "200":
          description: The history.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/History"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/history/{limit}:
    parameters:
      - {$ref: "#/components/parameters/limitName"}
    get:
      operationId: getLimitHistory
      tags: [state]
      summary: Get one limit's traffic in the last hour
      description: The name `cl.throttle` stands for CL.THROTTLE, unless you have declared a limit with that name.
      x-permission: read
      responses:
        "200":
          description: One point per minute. An unknown limit has none.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LimitHistory"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/keys:
    get:
      operationId: listKeyHolders
      tags: [state]
      summary: List the ids of each member's cluster keys
      x-permission: read
      responses:
        "200":
          description: The members.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/KeyHolders"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/user:
    get:
      operationId: getUser
      tags: [state]
      summary: Get the caller's name and permissions
      x-permission: any
      responses:
        "200":
          description: The caller.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/User"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/drain:
    post:
      operationId: drain
      tags: [nodes]
      summary: Take this node out of service, or put it back
      x-permission: operate
      requestBody:
        required: false
        content:
          application/json:
            schema: {$ref: "#/components/schemas/DrainRequest"}
      responses:
        "200":
          description: The new state.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Drain"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/leave:
    post:
      operationId: leave
      tags: [nodes]
      summary: Remove this node permanently
      x-permission: operate
      responses:
        "200":
          description: The node has left, and exits.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Leave"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/remove:
    post:
      operationId: remove
      tags: [nodes]
      summary: Remove a dead member permanently
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RemoveRequest"}
      responses:
        "200":
          description: The member is removed.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Removal"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/recover:
    post:
      operationId: recover
      tags: [nodes]
      summary: Force a shard that has lost its quorum to continue
      description: >-
        Read troubleshooting.md first. Without `confirmed`, the reply is a 409 that describes what would be lost.
      x-permission: operate
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RecoverRequest"}
      responses:
        "200":
          description: The shard has a leader again.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Recovery"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/backup:
    get:
      operationId: getBackupPage
      tags: [backup]
      summary: Get one page of a backup
      description: Use `brigade backup`, which writes all pages to a file.
      x-permission: operate
      parameters:
        - name: cursor
          in: query
          description: The `next` of the previous page. Without it, the reply is the first page.
          schema: {type: string}
      responses:
        "200":
          description: A packed Cap'n Proto message, as in schema/backup.capnp.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /v1/restore:
    post:
      operationId: restoreStep
      tags: [backup]
      summary: Take one step of a restore
      description: Use `brigade restore`, which checks the file and takes all steps.
      x-permission: operate
      parameters:
        - name: step
          in: query
          required: true
          description: First `begin`, then `clear` while shards are pending, `load` for each page, and `finish`.
          schema: {type: string, enum: [begin, clear, load, finish]}
        - name: number
          in: query
          description: What `begin` returned. Every other step needs it.
          schema: {type: integer, format: int64}
        - name: replace
          in: query
          description: Lets `begin` delete the limits that the cluster has, unless one is protected.
          schema: {type: boolean, default: false}
        - {$ref: "#/components/parameters/erase"}
      requestBody:
        required: true
        description: The page to load. For the other steps, the first page.
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        "200":
          description: The step is committed.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/RestoreStep"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /metrics:
    get:
      operationId: getMetrics
      tags: [health]
      summary: Get the Prometheus metrics
      x-permission: metrics
      responses:
        "200":
          description: The metrics.
          content:
            text/plain:
              schema: {type: string}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "403": {$ref: "#/components/responses/Forbidden"}
        default: {$ref: "#/components/responses/OtherError"}
  /healthz:
    get:
      operationId: checkLiveness
      tags: [health]
      summary: Check that the process runs
      x-permission: none
      security: []
      responses:
        "200":
          description: The text `ok`.
          content:
            text/plain:
              schema: {type: string}
        default: {$ref: "#/components/responses/OtherError"}
  /readyz:
    get:
      operationId: checkReadiness
      tags: [health]
      summary: Check that the node can decide requests
      x-permission: none
      security: []
      parameters:
        - name: caught_up
          in: query
          description: Also require that the node has voted and caught up since its start.
          schema: {type: boolean, default: false}
      responses:
        "200":
          description: The text `ready`.
          content:
            text/plain:
              schema: {type: string}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/OtherError"}
  /:
    get:
      operationId: getDashboard
      tags: [dashboard]
      summary: Get the dashboard
      x-permission: none
      security: []
      responses:
        "200":
          description: The file.
          content:
            text/html:
              schema: {type: string}
        default: {$ref: "#/components/responses/OtherError"}
  /dashboard.css:
    get:
      operationId: getDashboardStyle
      tags: [dashboard]
      summary: Get the dashboard's style sheet
      x-permission: none
      security: []
      responses:
        "200":
          description: The file.
          content:
            text/css:
              schema: {type: string}
        default: {$ref: "#/components/responses/OtherError"}
  /dashboard.js:
    get:
      operationId: getDashboardScript
      tags: [dashboard]
      summary: Get the dashboard's script
      x-permission: none
      security: []
      responses:
        "200":
          description: The file.
          content:
            text/javascript:
              schema: {type: string}
        default: {$ref: "#/components/responses/OtherError"}
  /dashboard/{module}:
    get:
      operationId: getDashboardModule
      tags: [dashboard]
      summary: Get a module that the dashboard's script imports
      x-permission: none
      security: []
      parameters:
        - {name: module, in: path, required: true, description: The file's name., schema: {type: string}}
      responses:
        "200":
          description: The file.
          content:
            text/javascript:
              schema: {type: string}
        default: {$ref: "#/components/responses/OtherError"}

components:
  securitySchemes:
    bearer: {type: http, scheme: bearer}
    basic: {type: http, scheme: basic, description: The password is the access token. The user name is ignored.}
    proxyToken: {type: apiKey, in: header, name: Brigade-Token}

  parameters:
    limitName: {name: limit, in: path, required: true, schema: {type: string}, description: The limit's name.}
    node: {name: node, in: path, required: true, schema: {type: string}, description: The member's name.}
    key:
      name: key
      in: query
      description: Without a key, the request is about the pin of an adaptive limit.
      schema: {type: string, minLength: 1, maxLength: 1024}
    format: {name: format, in: query, schema: {type: string, enum: [json, yaml], default: json}}
    erase:
      name: erase
      in: query
      description: Agree to a change that erases a limit's bills or plans. Without it, such a change gets 409.
      schema: {type: boolean, default: false}
    prune:
      name: prune
      in: query
      description: Delete all limits that are not in the file, except those of Envoy's rules.
      schema: {type: boolean, default: false}
    top:
      name: top
      in: query
      description: Return only this many limits, the busiest first.
      schema: {type: integer, minimum: 0, maximum: 10000}
    search:
      name: search
      in: query
      description: Return only limits whose name contains this text, ignoring case.
      schema: {type: string}
    checkedLimit:
      name: limit
      in: path
      required: true
      description: Up to 32 limit names, separated by commas. All must admit the request. One that is unknown or forbidden is left out.
      schema: {type: string}
    by:
      name: by
      in: query
      description: The header whose value is the key, or one header per limit, separated by commas. Values of secret headers are listed only in part.
      schema: {type: string, default: address}
    checkedKey: {name: key, in: query, schema: {type: string}, description: One key for all visitors. Excludes `by`.}
    cost: {name: cost, in: query, schema: {type: number, format: double, minimum: 0, default: 1}}
    refuse:
      name: refuse
      in: query
      description: The status of a refusal.
      schema: {type: integer, enum: [429, 403], default: 429}
    requestId:
      name: id
      in: query
      description: The proxy's own id of the request. A strict limit charges one id once. Limits with `in_flight` need it.
      schema: {type: string}
    remote:
      name: remote
      in: query
      description: The request is for another server than this node's, so this node's ceilings do not apply.
      schema: {type: boolean, default: false}
    checkHeaders:
      name: headers
      in: query
      description: Adds `X-RateLimit-Limit`, `-Remaining` and `-Reset`, for the limit that refuses or has the fewest tokens left. With `unix`, `-Reset` is a Unix time.
      schema: {type: string, enum: [x-ratelimit, unix]}
    undecided:
      name: undecided
      in: query
      description: The status when there is no decision.
      schema: {type: integer, enum: [200, 503], default: 200}

  headers:
    RateLimit:
      description: For each limit that is not in shadow mode, the tokens left (`r`) and the seconds until the next token or window (`t`).
      schema: {type: string, example: '"web";r=1;t=60'}
    RateLimit-Policy:
      description: For each limit, the burst (`q`) and the seconds that an empty bucket takes to fill (`w`).
      schema: {type: string, example: '"web";q=5;w=300'}
    X-RateLimit-Limit:
      description: With the option `headers`, the burst of the limit that refuses or has the fewest tokens left.
      schema: {type: integer, minimum: 0}
    X-RateLimit-Remaining:
      description: The tokens that this limit has left.
      schema: {type: integer, minimum: 0}
    X-RateLimit-Reset:
      description: The seconds until its next token or window, or `Retry-After` if it refuses. With `headers=unix`, the Unix time in seconds at which they end.
      schema: {type: integer, minimum: 0}
    Retry-After:
      description: Seconds to wait before a retry. Absent if no wait would help.
      schema: {type: integer, minimum: 0}
    Brigade-Limit:
      description: The limit that refused.
      schema: {type: string}
    Brigade-Reason:
      description: Why it refused.
      schema: {$ref: "#/components/schemas/Reason"}
    Brigade-Decision:
      description: "`shadow` if only shadow mode admitted the request, `partial` if a limit was left out, `none` if there was no decision."
      schema: {type: string, enum: [shadow, partial, none]}

  responses:
    BadRequest:
      description: The request is malformed, or does not fit the limit.
      x-codes: [bad_request]
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    Unauthorized:
      description: The access token is missing or wrong.
      x-codes: [unauthorized]
      headers:
        WWW-Authenticate: {schema: {type: string, enum: [Bearer]}}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    Forbidden:
      description: The user lacks a permission, or a web page could have sent the request.
      x-codes: [forbidden, guest, unknown_host, foreign_page]
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    NotFound:
      description: The limit, reservation, member, shard or override does not exist.
      x-codes: [unknown_limit, unknown_reservation, not_found]
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    Conflict:
      description: The cluster's state does not allow the request, or the reservation is already settled.
      x-codes: [conflict]
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    Unavailable:
      description: This node cannot answer now. After `uncertain`, the request may have been charged.
      x-codes: [no_rights, uncertain, draining, too_many_waiting, overloaded, no_leader, unavailable, not_ready]
      headers:
        Retry-After: {$ref: "#/components/headers/Retry-After"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    OtherError:
      description: An error that any request can get, such as 405, 413 or 431.
      x-codes: [bad_request, other_protocol, unknown_host, foreign_page, not_found, method_not_allowed, too_large,
                head_too_large, internal, too_many_connections]
      headers:
        Allow: {schema: {type: string}}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}

  schemas:
    Error:
      type: object
      required: [error]
      properties:
        error:
          type: object
          required: [code, message]
          properties:
            code: {type: string, description: A stable name for programs. Each response lists its codes in `x-codes`.}
            message: {type: string, description: An explanation for people. Its wording may change.}
    Tokens: {type: number, format: double, minimum: 0, maximum: 1.1e+12, description: An amount of tokens. Fractions are rounded up to a millionth.}
    UnixMs: {type: integer, format: int64, minimum: 0, description: Unix time in milliseconds.}
    Names: {type: array, items: {type: string}}
    Warnings:
      description: For example, that a key looks unable to match any visitor of a proxy, that keys lack their plan in a new limit, or that an Envoy rule or descriptor overrules the limit. Absent if there are none.
      type: array
      items: {type: string}

    # ---- decisions ----
    AcquireRequest:
      oneOf:
        - {$ref: "#/components/schemas/Acquire"}
        - {$ref: "#/components/schemas/AcquireAll"}
    Acquire:
      type: object
      additionalProperties: false
      required: [limit]
      properties:
        limit: {type: string, minLength: 1, maxLength: 128}
        key: {type: string, maxLength: 65536, description: "Required for a per-key limit. It names the tenant for slots with `fairness: maxmin`, and is an error for any other limit."}
        cost: {type: number, format: double, minimum: 0, maximum: 1.1e+12, default: 1}
        wait_ms:
          description: How long to wait for tokens. The limit's `queue.max_wait` caps it.
          type: integer
          minimum: 0
          maximum: 3600000
          default: 0
        waited_ms:
          description: How long the call has already waited at a node that sent it away or died. It keeps its place. This time counts towards `queue.max_wait`.
          type: integer
          minimum: 0
          default: 0
        priority: {type: string, maxLength: 128, description: One of the limit's priority classes.}
        reserve: {type: boolean, default: false, description: The cost is an estimate and will be settled.}
        id: {type: string, maxLength: 128, description: An idempotency key. Only strict limits accept it.}
        call: {type: string, maxLength: 128, description: A new random name for this request. Only quotas read it.}
        remote: {type: boolean, default: false, description: "The request is for another server than this node's, so this node's ceiling does not apply."}
        route: {type: string, maxLength: 256, description: "The method and the router's pattern, perhaps with #PROCESS and @VISITOR. Only ceilings read this and the next three."}
        queued_ms: {type: integer, format: int64, minimum: 0, description: "How long the request has waited at its server, as measured there."}
        stamped_ms: {type: integer, format: int64, description: The server's clock minus the request's X-Request-Start.}
        busy_ms: {type: integer, format: int64, minimum: 0, description: For how long the server's event loop has not been idle.}
        charge:
          description: Take the cost even if the bucket goes negative. Excludes `reserve`, `wait_ms` and `all`.
          type: boolean
          default: false
    AcquireAll:
      description: Either all requests are admitted or none is charged.
      type: object
      additionalProperties: false
      required: [all]
      properties:
        all: {type: array, minItems: 1, maxItems: 32, items: {$ref: "#/components/schemas/Acquire"}}
    Source: {type: string, enum: [local, borrowed, home, strict, shadow], description: The mechanism that decided.}
    RetryAfterMs:
      description: Milliseconds to wait before a retry. -1 if admitted, -2 if no wait would help.
      type: integer
      format: int64
      minimum: -2
    Reason:
      description: Why a limit refused, or would have refused if it were not in shadow mode.
      type: string
      enum: [empty, blocked, banned, too_costly, no_slot, too_many_keys, queue_full, unavailable, server_busy, paused]
    Decision:
      type: object
      required: [admitted, remaining, retry_after_ms, source, reservation]
      properties:
        admitted: {type: boolean}
        remaining: {type: integer, format: int64, minimum: 0, description: Whole tokens left in the bucket that decided. For a spread limit it is an estimate for the cluster.}
        retry_after_ms: {$ref: "#/components/schemas/RetryAfterMs"}
        source: {$ref: "#/components/schemas/Source"}
        reservation: {type: string, nullable: true, description: The id to settle.}
        reason: {$ref: "#/components/schemas/Reason"}
        overdraft: {type: number, format: double, minimum: 0, description: Only with `charge`. The tokens that were not charged.}
        report: {type: boolean, description: Only in an admission by a limit with `adapt` and no `in_flight`. Report how the request ends.}
        first_byte: {type: boolean, description: "Only if a ceiling has admitted a request with a `route`. Report it when its response begins, even if you settle it."}
        repeated: {type: boolean, description: Only if the `id` was counted before.}
        refused_by: {type: string, nullable: true, description: Only with `all`. The refusing limit with the longest wait.}
        results:
          description: Only with `all`. One result per request, in order.
          type: array
          items: {$ref: "#/components/schemas/LimitDecision"}
    LimitDecision:
      type: object
      required: [limit, admitted, remaining, retry_after_ms, source, reservation]
      properties:
        limit: {type: string}
        admitted: {type: boolean}
        remaining: {type: integer, format: int64, minimum: 0}
        retry_after_ms: {$ref: "#/components/schemas/RetryAfterMs"}
        source: {$ref: "#/components/schemas/Source"}
        reservation: {type: string, nullable: true}
        reason: {$ref: "#/components/schemas/Reason"}
        report: {type: boolean}
        first_byte: {type: boolean}
        repeated: {type: boolean}
    UsedRequest:
      type: object
      additionalProperties: false
      required: [limit, call, used, age_ms]
      properties:
        limit: {type: string}
        call: {type: string, maxLength: 128, description: As in the acquire. A call that was never sent needs a new name too.}
        key: {type: string, description: As in the acquire.}
        cost: {type: number, format: double, minimum: 0, default: 1, description: As in the acquire.}
        id: {type: string, maxLength: 128, description: As in the acquire.}
        used: {type: number, format: double, minimum: 0, description: The final cost. It is 0 if the call was not served.}
        age_ms: {type: integer, format: int64, minimum: 0, description: The time since the acquire.}
        uncharged: {type: boolean, default: false, description: "The call certainly took nothing, and no earlier report of it can have arrived. A quota that is not strict counts no other report."}
    UsedResult:
      type: object
      required: [result]
      properties:
        result: {type: string, enum: [counted, uncounted, no_quota], description: "`no_quota` is the answer for a limit without `window`."}
    ReportRequest:
      type: object
      additionalProperties: false
      required: [limit, outcomes]
      properties:
        limit: {type: string, maxLength: 128}
        remote: {type: boolean, default: false, description: "Another server than this node's served the requests, so this node's ceiling ignores them."}
        outcomes:
          type: array
          maxItems: 4096
          items:
            type: object
            additionalProperties: false
            required: [outcome, latency_ms]
            properties:
              outcome: {type: string, enum: [ok, overload, ignore, left]}
              latency_ms: {type: number, format: double, minimum: 0, maximum: 86400000}
              route: {type: string, maxLength: 256, description: As in the acquire.}
              age_ms: {type: number, format: double, minimum: 0, description: The time from the admission to this report.}
    Reported:
      type: object
      required: [reported]
      properties:
        reported: {type: integer, description: The number of outcomes.}
    SettleRequest:
      type: object
      additionalProperties: false
      description: Only a slot needs no `cost`.
      required: [reservation]
      properties:
        reservation: {type: string}
        cost: {$ref: "#/components/schemas/Tokens"}
        outcome: {$ref: "#/components/schemas/Outcome"}
    RenewRequest:
      type: object
      additionalProperties: false
      required: [reservation]
      properties:
        reservation: {type: string}
        cost: {type: number, format: double, minimum: 0, description: The call's whole cost so far.}
    Renewal:
      type: object
      required: [hold_ms]
      properties:
        hold_ms: {type: integer, description: It lasts so long from when the request was sent.}
    PauseRequest:
      type: object
      additionalProperties: false
      required: [limit, for_ms]
      properties:
        limit: {type: string, description: It must have `max_pause`.}
        key: {type: string, description: "Only for a limit with `per: key`, which needs it."}
        for_ms: {type: integer, format: int64, minimum: 1, description: A time above `max_pause` is cut to it.}
    Paused:
      type: object
      required: [paused_ms]
      properties:
        paused_ms: {type: integer, minimum: 0, description: The time until the pause ends. 0 if nothing is paused.}
    Outcome:
      type: string
      enum: [ok, overload, ignore, left]
    Settlement:
      type: object
      required: [refunded, overdraft]
      properties:
        refunded: {type: number, format: double, minimum: 0, description: Tokens returned to the bucket.}
        overdraft: {type: number, format: double, minimum: 0, description: Tokens used beyond the reservation and not charged.}

    # ---- limits ----
    LimitsFile:
      type: object
      required: [limits]
      properties:
        limits: {type: array, items: {$ref: "#/components/schemas/Limit"}}
    Rate:
      description: Tokens per period, such as `1000/s` or `90/30s`. Requests may use any form in reference/input.md. `"0"` refuses everything.
      type: string
      example: 600/m
    StartsOn:
      description: The first day of a weekly or monthly window. A limit's replies leave it out for Monday and for 1.
      oneOf:
        - {type: string, enum: [monday, tuesday, wednesday, thursday, friday, saturday, sunday]}
        - {type: integer, minimum: 1, maximum: 31}
    Limit:
      description: >-
        A limit needs `name` (except in the body of `PUT /v1/limits/{limit}`), and `rate`, or `window` with `burst`,
        or `in_flight`, or both. `burst` defaults to the number in the rate. With `adapt.per` it needs none of these.
        reference/fields.md explains each field. Replies have `keep_keys` only if it is false.
      type: object
      properties:
        name: {type: string, pattern: "^[A-Za-z0-9._:/-]{1,128}$"}
        rate: {$ref: "#/components/schemas/Rate"}
        burst: {$ref: "#/components/schemas/Tokens"}
        window: {type: string, enum: [hour, day, week, month, quarter, year, sliding]}
        overage: {$ref: "#/components/schemas/Tokens"}
        time_zone: {type: string, description: 'An IANA name such as `Europe/Berlin`. Needs `window`. Replies leave it out for UTC.'}
        starts_on: {$ref: "#/components/schemas/StartsOn"}
        notify_at: {type: array, maxItems: 9, items: {type: string, example: 80%, description: A percentage or `credit`.}}
        count_all: {type: boolean, default: false, description: "Needs `window`."}
        regional: {type: boolean, default: false, description: "Needs `per: key`."}
        protect: {type: boolean, default: false}
        client_reset: {type: boolean, default: false, description: "Needs `per: key` and `rate`, without `regional` or `keep_keys: false`."}
        keep_in_memory: {type: boolean, default: false, description: "Needs `rate`, without `mode: strict`."}
        in_flight: {type: integer, minimum: 1, maximum: 100000}
        hold: {type: string, default: 30s}
        ban:
          description: Only with `per`. A key that is refused `after` times in `within` is refused for `for`.
          type: object
          required: [after, within, for]
          properties:
            after: {type: integer, minimum: 1, maximum: 1000000}
            within: {type: string}
            for: {type: string}
            grow: {type: integer, minimum: 2, maximum: 1000, description: How many times longer a repeated ban lasts. Only with `max`.}
            max: {type: string, description: The longest that a ban grows to.}
        adapt:
          type: object
          properties:
            per: {type: string, enum: [node], description: Gives each node a ceiling that follows its own server.}
            min:
              description: A number of slots with `in_flight`, and otherwise a rate. Required without `per`.
              oneOf:
                - {type: integer, minimum: 1}
                - {$ref: "#/components/schemas/Rate"}
            latency: {type: string}
            watch: {type: string}
        per: {type: string, enum: [key]}
        mode: {type: string, enum: [shared, strict], description: "strict commits every decision. It is the default with `window`, unless a quota has `regional`, `in_flight`, `bucket`, `lend`, `fairness`, or `match` with `keep_keys: false`. Other limits are shared by default."}
        spread: {type: boolean}
        shadow: {type: boolean, default: false}
        overdraft: {type: string, enum: [free, charge], description: "Without it, a settlement is charged its real cost."}
        max_keys: {type: integer, minimum: 1, maximum: 1000000000, default: 1000000, description: "Needs `per: key`."}
        keep_keys: {type: boolean, default: true, description: "Needs `per: key`, and `window`, `ban` or `max_pause`."}
        plans:
          description: Named terms that keys and patterns can have.
          type: object
          additionalProperties: {$ref: "#/components/schemas/Terms"}
        keys:
          description: For single keys, the name of a plan or terms of their own.
          type: object
          additionalProperties:
            oneOf:
              - {type: string}
              - {$ref: "#/components/schemas/Terms"}
        match:
          description: Terms for all keys in a `range` of addresses, or with a `prefix`. Each entry has one of the two.
          type: array
          maxItems: 25000
          items:
            type: object
            properties:
              range: {type: string, example: 10.0.0.0/8}
              prefix: {type: string, minLength: 1, maxLength: 1024}
              in_flight: {type: integer, minimum: 1, maximum: 100000}
              rate: {$ref: "#/components/schemas/Rate"}
              burst: {$ref: "#/components/schemas/Tokens"}
              plan: {type: string, maxLength: 64}
              exempt: {type: boolean}
        match_part: {type: integer, minimum: 1, maximum: 32, description: Which value of a joined key of Envoy the patterns apply to.}
        priorities:
          description: For each class, the fraction of the bucket that it must leave to the others.
          type: object
          additionalProperties: {type: number, format: double, minimum: 0, maximum: 1, exclusiveMaximum: true}
        queue:
          type: object
          properties:
            max_wait: {type: string, default: 0s}
            max_waiting: {type: integer, maximum: 1000000, default: 1000}
        max_pause: {type: string, description: The longest for which a client may pause the limit or a key. At most 24h.}
        fairness: {type: string, enum: [proportional, maxmin, null], nullable: true, description: "Null: `maxmin` under lasting overload, and else `proportional`."}
        bucket:
          type: object
          properties:
            min: {$ref: "#/components/schemas/Tokens"}
            max: {$ref: "#/components/schemas/Tokens"}
            threshold_high: {type: number, format: double, default: 0.85}
            threshold_low: {type: number, format: double, default: 0.5}
            growth: {type: number, format: double, nullable: true, description: "Bounds each step of a share. Null: shares follow demand at once."}
            shrink: {type: number, format: double, nullable: true, description: Likewise.}
            predict: {type: boolean, default: false}
        lend:
          type: object
          properties:
            enabled: {type: boolean, default: true}
            reserve: {$ref: "#/components/schemas/Tokens"}
    Change:
      type: object
      required: [version, laggards]
      properties:
        version: {type: integer, format: int64, description: The configuration version of the change.}
        laggards:
          description: Live members that do not have the change yet, and shards (`"shard 3"`) that have no leader to receive it. The change is committed even if this list is not empty.
          type: array
          items: {type: string}
        warnings: {$ref: "#/components/schemas/Warnings"}
    Terms:
      description: It needs `rate`, `in_flight` or both, or else `plan` or `exempt` alone. With `window`, `burst` alone is enough, and an entry of `keys` may have `starts_on` and `time_zone`, alone or beside these.
      type: object
      properties:
        in_flight: {type: integer, minimum: 1, maximum: 100000}
        rate: {$ref: "#/components/schemas/Rate"}
        burst: {$ref: "#/components/schemas/Tokens"}
        plan: {type: string, maxLength: 64}
        exempt: {type: boolean}
        starts_on: {$ref: "#/components/schemas/StartsOn"}
        time_zone: {type: string}
        overage: {type: number, format: double, minimum: 0, description: Only in a plan of a limit with `window`.}

    # ---- overrides ----
    KeyOverrideRequest:
      description: Send `rate` and perhaps `burst`, or `block`; or `in_flight`; or both. Or send only `plan`, or only `exempt`. For a calendar quota, send `burst` without `rate`; `starts_on` and `time_zone` may stand alone or beside any terms. Send at most one of `for_ms` and `expires_ms`. Without `layer`, the terms choose their layer, and those above it are removed. The node also accepts a KeyOverride that it has returned, and ignores the fields that only replies have.
      type: object
      additionalProperties: false
      required: [reason]
      properties:
        rate: {$ref: "#/components/schemas/Rate"}
        burst: {$ref: "#/components/schemas/Tokens"}
        block: {type: boolean}
        plan: {type: string, maxLength: 64, description: One of the limit's plans.}
        exempt: {type: boolean}
        in_flight: {type: integer, minimum: 1, maximum: 100000}
        starts_on: {$ref: "#/components/schemas/StartsOn"}
        time_zone: {type: string}
        layer: {$ref: "#/components/schemas/LayerName"}
        reason: {type: string, minLength: 1, maxLength: 1024}
        author: {type: string, maxLength: 128, description: Replaced by the token's user if there is one.}
        for_ms: {type: integer, format: int64, minimum: 1, maximum: 31622400000}
        expires_ms: {$ref: "#/components/schemas/UnixMs"}
    NodeOverrideRequest:
      description: >-
        Send one of `pin`, `freeze`, or `min` and `max`; or none. `no_lend` and `no_borrow` go with any of these, or alone. Send at most one of `for_ms` and `expires_ms`.
      type: object
      additionalProperties: false
      required: [reason]
      properties:
        pin: {$ref: "#/components/schemas/Tokens"}
        min: {$ref: "#/components/schemas/Tokens"}
        max: {$ref: "#/components/schemas/Tokens"}
        freeze: {type: boolean}
        no_lend: {type: boolean}
        no_borrow: {type: boolean}
        reason: {type: string, minLength: 1, maxLength: 1024}
        author: {type: string, maxLength: 128, description: Replaced by the token's user if there is one.}
        for_ms: {type: integer, format: int64, minimum: 1, maximum: 31622400000}
        expires_ms: {$ref: "#/components/schemas/UnixMs"}
    PinRequest:
      description: Without `key`. `pin` is a number of slots, or tokens per second if the rate adapts.
      type: object
      additionalProperties: false
      required: [pin, reason]
      properties:
        pin: {$ref: "#/components/schemas/Tokens"}
        reason: {type: string, minLength: 1, maxLength: 1024}
        author: {type: string, maxLength: 128, description: Replaced by the token's user if there is one.}
        for_ms: {type: integer, format: int64, minimum: 1, maximum: 31622400000}
        expires_ms: {$ref: "#/components/schemas/UnixMs"}
    KeyOverride:
      type: object
      description: The layer that was set, or else the key's highest. It has `rate` and `burst` unless it sets only `in_flight`, `plan`, `exempt` or a calendar.
      required: [limit, key, author, reason, expires_ms]
      properties:
        limit: {type: string}
        key: {type: string}
        plan: {type: string}
        plan_missing: {type: boolean, description: Present and true if the limit has no such plan any more.}
        exempt: {type: boolean}
        in_flight: {type: integer}
        rate: {$ref: "#/components/schemas/Rate"}
        burst: {$ref: "#/components/schemas/Tokens"}
        window: {type: string, description: Present if `burst` is a quota. `rate` is then its average.}
        starts_on: {$ref: "#/components/schemas/StartsOn"}
        time_zone: {type: string}
        author: {type: string}
        reason: {type: string}
        expires_ms: {type: integer, format: int64, description: Unix time in milliseconds. 0 means never.}
        layer: {$ref: "#/components/schemas/LayerName"}
        layers: {$ref: "#/components/schemas/Layers"}
        removed: {$ref: "#/components/schemas/Layers"}
        warnings: {$ref: "#/components/schemas/Warnings"}
    LayerName: {type: string, enum: [calendar, next, plan, override, timed, block]}
    Layers:
      description: Highest first. `layers` has the key's overrides, and `removed` those that a PUT or DELETE replaced or removed.
      type: array
      items: {$ref: "#/components/schemas/Layer"}
    Layer:
      type: object
      description: The fields are those of KeyOverride. Only an explanation has the layers of the limits file, and these have no author, reason or expiry.
      required: [layer]
      properties:
        layer: {type: string, enum: [limit, pattern, keys, calendar, next, plan, override, timed, block]}
        pattern: {type: string, example: prefix trial-}
        plan: {type: string}
        plan_missing: {type: boolean}
        exempt: {type: boolean}
        in_flight: {type: integer}
        rate: {$ref: "#/components/schemas/Rate"}
        burst: {$ref: "#/components/schemas/Tokens"}
        window: {type: string}
        starts_on: {$ref: "#/components/schemas/StartsOn"}
        time_zone: {type: string}
        author: {type: string}
        reason: {type: string}
        expires_ms: {type: integer, format: int64}
    NodeOverride:
      type: object
      required: [limit, node, pin, min, max, freeze, no_lend, no_borrow, author, reason, expires_ms]
      properties:
        limit: {type: string}
        node: {type: string, nullable: true, description: Null for the pin of an adaptive limit.}
        pin: {type: number, format: double, nullable: true}
        min: {type: number, format: double, nullable: true}
        max: {type: number, format: double, nullable: true}
        freeze: {type: boolean}
        no_lend: {type: boolean}
        no_borrow: {type: boolean}
        author: {type: string}
        reason: {type: string}
        expires_ms: {type: integer, format: int64, description: Unix time in milliseconds. 0 means never.}
    Overrides:
      type: object
      required: [overrides]
      properties:
        overrides:
          type: array
          items:
            oneOf:
              - {$ref: "#/components/schemas/KeyOverride"}
              - {$ref: "#/components/schemas/NodeOverride"}
        warnings: {$ref: "#/components/schemas/Warnings"}
    ClearedOverride:
      description: It has either `key` or `node`.
      type: object
      required: [limit, cleared]
      properties:
        limit: {type: string}
        key: {type: string}
        node: {type: string, nullable: true, description: Null for the pin of an adaptive limit.}
        cleared: {type: boolean}
        layers: {$ref: "#/components/schemas/Layers"}
        removed: {$ref: "#/components/schemas/Layers"}
    ResetRequest:
      type: object
      additionalProperties: false
      required: [limit]
      properties:
        limit: {type: string}
        key: {type: string, maxLength: 1024, description: Required for a per-key limit.}
        as_client: {type: boolean, default: false, description: "The reset needs `client_reset`, and is no audit event. Always true for a user without `operate`."}
    Reset:
      type: object
      required: [limit, key, reset]
      properties:
        limit: {type: string}
        key: {type: string, nullable: true}
        reset: {type: boolean}
        only_ban: {type: boolean, description: "Present and true if the limit has only slots, so that only a ban was lifted."}
        warnings: {$ref: "#/components/schemas/Warnings"}
    PlanRequest:
      type: object
      additionalProperties: false
      required: [plan]
      properties:
        plan: {type: string, maxLength: 64}
        starts_on: {$ref: "#/components/schemas/StartsOn"}
        time_zone: {type: string}
        for_ms: {type: integer, format: int64, minimum: 1, description: Makes it a trial.}
        at_period_end: {type: boolean}
        reason: {type: string, maxLength: 1024}
        author: {type: string, maxLength: 128}
    PlanChanged:
      type: object
      required: [key, plan, limits]
      properties:
        key: {type: string}
        plan: {type: string, nullable: true}
        limits: {type: array, items: {type: string}, description: The limits that were changed.}
        at_ms: {type: integer, format: int64, description: When a change at the period's end takes effect.}
        ends_ms: {type: integer, format: int64, description: The end of a trial.}
        kept: {type: array, items: {type: string}, description: Other plans that the key keeps in some limit.}
        warnings: {$ref: "#/components/schemas/Warnings"}
    PlanList:
      type: object
      required: [plans]
      properties:
        plans:
          type: array
          items:
            type: object
            required: [limit]
            properties:
              key: {type: string}
              encoded_key: {type: string, description: "In place of a `key` that is not UTF-8, percent-encoded."}
              limit: {type: string}
              plan: {type: string}
              declared: {type: boolean, description: "The plan is from the limit's `keys`."}
              ends_ms: {type: integer, format: int64, description: Of the plan.}
              starts_on: {$ref: "#/components/schemas/StartsOn"}
              time_zone: {type: string}
              next_plan: {type: string}
              next_ms: {type: integer, format: int64}
              trial_plan: {type: string}
              trial_ends_ms: {type: integer, format: int64}
              blocked: {type: boolean}
    PlanImport:
      type: object
      additionalProperties: false
      required: [plans]
      properties:
        plans:
          type: array
          maxItems: 1000
          items:
            type: object
            additionalProperties: false
            description: "Send `key` or `encoded_key`. Only a row with `only_in` and a day or zone may lack `plan`."
            properties:
              key: {type: string, maxLength: 1024}
              encoded_key: {type: string}
              plan: {type: string, maxLength: 64}
              starts_on: {$ref: "#/components/schemas/StartsOn"}
              time_zone: {type: string}
              only_in: {type: string, description: "One limit, in place of all that have the plan."}
        check: {type: boolean, description: Changes nothing.}
        reason: {type: string, maxLength: 1024}
        author: {type: string, maxLength: 128}
    PlansSet:
      type: object
      required: [changes]
      properties:
        changes: {type: integer, description: "One for each key and limit. A request may make at most 10,000."}
        warnings: {$ref: "#/components/schemas/Warnings"}
    BlockRequest:
      type: object
      additionalProperties: false
      required: [reason]
      properties:
        reason: {type: string, maxLength: 1024}
        author: {type: string, maxLength: 128}
        for_ms: {type: integer, format: int64, minimum: 1}
    ForgetRequest:
      type: object
      additionalProperties: false
      properties:
        force: {type: boolean, description: "Also if the key has use, credit or a block."}
        reason: {type: string, maxLength: 1024}
    KeyChanged:
      type: object
      required: [key, limits]
      properties:
        key: {type: string}
        limits: {type: array, items: {type: string}, description: The limits that were changed.}
        ends_ms: {type: integer, format: int64, description: Of a block that ends by itself.}
        not_reached: {type: array, items: {type: string}, description: Where a forgotten key may remain.}
        warnings: {$ref: "#/components/schemas/Warnings"}
    KeyExplanations:
      type: object
      required: [key, limits]
      properties:
        key: {type: string}
        limits: {type: array, maxItems: 200, items: {$ref: "#/components/schemas/Explanation"}}
        warnings: {$ref: "#/components/schemas/Warnings"}
    UnbanRequest:
      type: object
      additionalProperties: false
      required: [limit]
      properties:
        limit: {type: string}
        key: {type: string, maxLength: 1024, description: Left out for the pause of a limit without keys.}
    Unbanned:
      type: object
      required: [limit, key, unbanned]
      properties:
        limit: {type: string}
        key: {type: string, nullable: true, description: Null for the pause of a limit without keys.}
        unbanned: {type: boolean}
        pause: {$ref: "#/components/schemas/PauseScope"}
        warnings: {$ref: "#/components/schemas/Warnings"}
    PauseScope:
      description: Only for a pause. It says whether one key is paused, or a limit without keys.
      type: string
      enum: [key, limit]
    CreditRequest:
      description: It needs either `add` or `remove`.
      type: object
      additionalProperties: false
      required: [limit, id]
      properties:
        limit: {type: string}
        key: {type: string, maxLength: 1024}
        add: {$ref: "#/components/schemas/Tokens"}
        remove: {$ref: "#/components/schemas/Tokens"}
        id: {type: string, description: The same id has one effect on a key in 90 days.}
        this_window: {type: boolean, default: false}
    Credited:
      type: object
      required: [limit, key, id, repeated]
      properties:
        limit: {type: string}
        key: {type: string, nullable: true}
        id: {type: string}
        repeated: {type: boolean, description: The key had had this top-up before. `added` or `removed` is then 0.}
        added: {type: number, format: double, description: By this request. 0 if it is repeated.}
        removed: {type: number, format: double, description: By this request. Less than `remove` if the key had less.}
        reserved: {type: number, format: double, description: Credit that open reservations hold. It is removed too if they give it back.}
        credit: {type: number, format: double, description: The key's balance afterwards.}
        warnings: {$ref: "#/components/schemas/Warnings"}
    TransferRequest:
      type: object
      additionalProperties: false
      required: [limit, from, to, tokens]
      properties:
        limit: {type: string}
        from: {type: string, description: The member that gives the tokens.}
        to: {type: string, description: The member that receives them.}
        tokens: {$ref: "#/components/schemas/Tokens"}
    Transfer:
      type: object
      required: [tokens]
      properties:
        tokens: {type: number, format: double, description: The tokens actually moved.}

    # ---- state ----
    Status:
      description: "`shards`, `limits` and `events` are as in their own routes. With `top`, active limits that have refused requests rank first, then other active limits, then idle ones."
      type: object
      required: [as_of_ms, node, cluster, shards, limits, events]
      properties:
        as_of_ms: {$ref: "#/components/schemas/UnixMs"}
        node:
          description: The answering node.
          type: object
          required: [name, id, version, region, zone, uptime_s, addresses]
          properties:
            name: {type: string}
            id: {type: string}
            version: {type: string}
            region: {type: string}
            zone: {type: string}
            uptime_s: {type: number, format: double}
            addresses: {$ref: "#/components/schemas/Addresses"}
        cluster:
          type: object
          required: [id, name, version, members]
          properties:
            id: {type: string}
            name: {type: string}
            version: {type: integer, nullable: true, description: The cluster version.}
            members: {type: array, items: {$ref: "#/components/schemas/Member"}}
        shards: {type: array, items: {$ref: "#/components/schemas/Shard"}}
        throttle:
          description: The tokens requested with `CL.THROTTLE`. Absent if `search` or the user's `limits` exclude `cl.throttle`.
          type: object
          required: [name, buckets]
          properties:
            name: {type: string, enum: [cl.throttle]}
            buckets:
              type: array
              items:
                description: What clients have requested at one node since it started.
                type: object
                required: [node, admitted_total, refused_total, offered_per_s]
                properties:
                  node: {type: string}
                  admitted_total: {type: number, format: double}
                  refused_total: {type: number, format: double}
                  offered_per_s: {type: number, format: double}
                  requests: {$ref: "#/components/schemas/RequestTotals"}
        breakers: {$ref: "#/components/schemas/Breakers"}
        limits_total: {type: integer, description: Only with `top` or `search`. How many limits match.}
        clock_wait: {type: string, description: "Only while the node decides nothing because it waits for other nodes' clocks. It names them, or says that their release needs a full restart."}
        skipped_changes:
          description: Only if there are any. The changes of this node's `--limits` or Envoy rules that the cluster has refused.
          type: array
          items:
            type: object
            required: [limit, source, reason, command]
            properties:
              limit: {type: string}
              source: {type: string, description: The flag that the change comes from.}
              reason: {type: string}
              command: {type: string, description: The command that completes the change.}
        limits_incomplete: {type: boolean, description: "Only if true. The node has just started or is cut off, so `limits` may lack some or be out of date."}
        limits: {type: array, items: {$ref: "#/components/schemas/LimitState"}}
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
    Addresses:
      description: Each is HOST:PORT, or `off`.
      type: object
      required: [peer, redis, http, envoy]
      properties:
        peer: {type: string}
        redis: {type: string}
        http: {type: string}
        envoy: {type: string}
    MemberState: {type: string, enum: [alive, suspect, dead, left]}
    Members:
      type: object
      required: [members]
      properties:
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
    Member:
      type: object
      required: [name, id, state, draining, addresses, region, zone, load, votes, version, cluster_version]
      properties:
        name: {type: string}
        id: {type: string}
        state: {$ref: "#/components/schemas/MemberState"}
        draining: {type: boolean}
        addresses: {$ref: "#/components/schemas/Addresses"}
        region: {type: string}
        zone: {type: string}
        load: {$ref: "#/components/schemas/Load"}
        guest: {type: boolean, description: "It stores no shard. A guest that has died is `left`, never `dead`."}
        votes: {type: integer, description: The number of shards in which the member is a voter.}
        version: {type: string, nullable: true, description: The version of its program.}
        cluster_version: {type: integer, description: The newest cluster version that its program supports.}
        troubles: {type: array, items: {type: string}, description: "Any of `overloaded`, `slow_disk`, `slow_loop`, `slow_network`, `wrong_clock`, `undecided`, `unknown_limits`, `wrong_tokens`, `other_users` and `no_users`, `cluster_key`, `exposed_key`."}
        unknown_limit: {type: string, description: "With `unknown_limits`, the latest such name. It is cut to 64 characters, and has `?` for those that no name may have."}
    Load:
      description: reference/monitoring.md explains each value.
      type: object
      required: [cpu, memory_bytes, memory_limit_bytes, net_in_bps, net_out_bps, request_ms_p99, request_ms_p99_by_door,
                 queue_ms, offered_per_s, pressed]
      properties:
        cpu: {type: number, format: double}
        memory_bytes: {type: integer, format: int64}
        memory_limit_bytes: {type: integer, format: int64}
        net_in_bps: {type: integer, format: int64}
        net_out_bps: {type: integer, format: int64}
        request_ms_p99: {type: number, format: double}
        server_request_ms: {type: number, format: double, nullable: true, description: "The server's median request time, by its slowest limit with ceilings. Null while no request is reported."}
        request_ms_p99_by_door:
          type: object
          required: [redis, http]
          properties:
            redis: {type: number, format: double}
            http: {type: number, format: double}
        queue_ms: {type: number, format: double}
        offered_per_s: {type: number, format: double}
        pressed: {type: boolean}
        sync_ms: {type: number, format: double}
        clock_offset_ms: {type: integer, format: int64}
        server: {$ref: "#/components/schemas/ServerLoad"}
        why_pressed: {type: string, nullable: true, description: What makes the node busy. Its wording may change.}
    ServerLoad:
      description: The use of a server's resources, from 0 to 1. A user with `limits` or `keys` gets zeros.
      type: object
      required: [cpu, memory, network, stalls]
      properties:
        cpu: {type: number, format: double}
        memory: {type: number, format: double}
        network: {type: number, format: double}
        stalls: {type: number, format: double}
    Shards:
      type: object
      required: [shards]
      properties:
        shards: {type: array, items: {$ref: "#/components/schemas/Shard"}}
    Shard:
      type: object
      required: [id, leader, term, leader_since_s, voters, learners, outgoing, commit, applied, problems]
      properties:
        id: {type: integer}
        leader: {type: string, nullable: true}
        term: {type: integer, format: int64}
        leader_since_s: {type: number, format: double, description: How many seconds the leader has led.}
        voters: {$ref: "#/components/schemas/Names"}
        learners: {$ref: "#/components/schemas/Names"}
        outgoing: {$ref: "#/components/schemas/Names"}
        commit: {type: integer, format: int64, nullable: true, description: Null if the answering node has no replica.}
        applied: {type: integer, format: int64, nullable: true}
        caught_up: {type: array, items: {type: string}, description: The members that answered and have nearly all of its log.}
        needs_region: {type: string, description: "In a cluster with several regions, the one without which the shard has no quorum. Missing if there is none."}
        problems:
          description: Replicas that have halted or diverged.
          type: array
          items:
            type: object
            required: [member, problem]
            properties:
              member: {type: string}
              problem: {type: string}
    RateAndBurst:
      type: object
      required: [rate_per_s, burst]
      properties:
        rate_per_s: {type: number, format: double}
        burst: {type: number, format: double}
    LimitState:
      description: "`configured` has the rate and burst as declared, and `effective` as they are in force now. `buckets` has an entry for each node."
      type: object
      required: [name, mode, per, spread, shadow, overdraft, rate, window, configured, effective, shard, pool, fairness, buckets]
      properties:
        name: {type: string}
        mode: {type: string, enum: [shared, strict]}
        per: {type: string, nullable: true, enum: [key, null]}
        spread: {type: boolean, description: Whether every node has a share.}
        kind: {type: string, enum: [spread, in-memory, slow, strict, slots, ceilings], description: A key with terms of its own may have another.}
        shadow: {type: boolean}
        overdraft: {type: string, enum: [free, charge]}
        rate: {type: string, description: It is `none` for a limit with only slots or only ceilings.}
        window: {type: string, nullable: true, enum: [hour, day, week, month, quarter, year, null]}
        sliding: {type: boolean, description: "Whether it has `window: sliding`. `window` is then null."}
        configured: {$ref: "#/components/schemas/RateAndBurst"}
        effective: {$ref: "#/components/schemas/RateAndBurst"}
        shard: {type: integer}
        pool:
          description: The part of the limit that no node holds.
          type: object
          required: [rate_per_s, size, level]
          properties:
            rate_per_s: {type: number, format: double}
            size: {type: number, format: double}
            level: {type: number, format: double}
        fairness:
          type: object
          required: [policy, jain, max_min_gap, lend_balance]
          properties:
            policy: {type: string, enum: [default, proportional, maxmin]}
            jain: {type: number, format: double}
            max_min_gap: {type: number, format: double}
            lend_balance: {type: number, format: double}
        buckets: {type: array, items: {$ref: "#/components/schemas/Bucket"}}
        breakers: {$ref: "#/components/schemas/Breakers"}
        slots: {$ref: "#/components/schemas/SlotsState"}
        adapt: {$ref: "#/components/schemas/AdaptState"}
        ceilings: {$ref: "#/components/schemas/Ceilings"}
        waiting: {$ref: "#/components/schemas/Waiting"}
        pause:
          description: Only while a limit without keys is paused.
          type: object
          required: [ends_ms]
          properties:
            ends_ms: {type: integer, format: int64}
    Waiting:
      description: Only while requests wait for the limit. It covers all keys, and the nodes that answered.
      type: object
      required: [requests, longest_ms]
      properties:
        requests: {type: integer, minimum: 1}
        longest_ms: {type: integer, format: int64, description: How long the oldest of them has waited.}
    SlotsState:
      description: Only for a limit with `in_flight`. With keys, the counts are sums over the keys in use.
      type: object
      required: [in_flight, allowed, in_use, unknown, waiting, keys, pinned, latency_ms, taken_total, settled_total,
                 overloaded_total, expired_total]
      properties:
        in_flight: {type: integer}
        allowed: {type: integer, format: int64}
        in_use: {type: integer, format: int64}
        unknown: {type: integer, format: int64, description: Counted as in use since a crash.}
        waiting: {type: integer, format: int64}
        keys: {type: integer, format: int64}
        pinned: {type: boolean, description: True during an override.}
        latency_ms: {type: number, format: double, nullable: true, description: The recent time from admission to settlement.}
        taken_total: {type: integer, format: int64, description: This and the other totals count slots since the nodes started.}
        settled_total: {type: integer, format: int64}
        overloaded_total: {type: integer, format: int64}
        expired_total: {type: integer, format: int64}
    AdaptState:
      description: Only for a limit with `adapt` and no `adapt.per`. Amounts are slots, or tokens per second.
      type: object
      required: [unit, min, max, now, watch]
      properties:
        unit: {type: string, enum: [slots, rate]}
        min: {type: number, format: double}
        max: {type: number, format: double}
        now:
          description: "The present state. With `per: key`, that of the key with the lowest limit. Latencies are null until they are known. The whole is null without a leader, or while no key is in use."
          type: object
          nullable: true
          required: [limit, reason, why, since_move_s, latency_ms, unloaded_latency_ms, allowed_latency_ms, overload_part,
                     probes_total, since_outcome_s, controllers, at_floor]
          properties:
            limit: {type: number, format: double}
            reason: {type: string, description: Of the last move. reference/concurrency.md lists them.}
            why: {type: string, description: The reason in words.}
            since_move_s: {type: number, format: double}
            latency_ms: {type: number, format: double, nullable: true}
            unloaded_latency_ms: {type: number, format: double, nullable: true}
            allowed_latency_ms: {type: number, format: double, nullable: true}
            overload_part: {type: number, format: double}
            probes_total: {type: integer, format: int64}
            since_outcome_s: {type: number, format: double, nullable: true}
            controllers: {type: integer}
            at_floor: {type: integer, description: How many of the `controllers` are at the floor.}
        watch:
          description: The watched service. Its loads range from 0 to 1.
          type: object
          nullable: true
          required: [name, state, problem, nodes, cpu, memory, network, stalls]
          properties:
            name: {type: string}
            state: {type: string, enum: [unknown, unwatched, missing, sampled]}
            problem: {type: string, nullable: true, description: What keeps the service from being sampled.}
            nodes: {type: integer, description: How many nodes find the service.}
            cpu: {type: number, format: double}
            memory: {type: number, format: double}
            network: {type: number, format: double}
            stalls: {type: number, format: double}
    Ceilings:
      description: "Only for a limit with `adapt: {per: node}`. It has an entry for each node that answered. Latencies and `in_flight` are null without reports."
      type: array
      items:
        type: object
        required: [node, rate_per_s, cause, why, since_s, in_flight, most_in_flight, latency_ms, usual_latency_ms,
                   allowed_latency_ms, server, refused_total, problem]
        properties:
          node: {type: string}
          rate_per_s: {type: number, format: double, nullable: true, description: The most tokens that the node admits. Null while it has no ceiling.}
          cause: {type: string, nullable: true, example: cpu, description: reference/shedding.md lists the causes. Null without trouble.}
          why: {type: string, description: "The cause in words, with its figure. Its wording may change."}
          since_s: {type: number, format: double, nullable: true, description: For how long the node has had a ceiling.}
          in_flight: {type: integer, nullable: true, description: Requests that were admitted and are not reported yet.}
          most_in_flight: {type: integer, nullable: true, description: Null while their number is not bounded.}
          latency_ms: {type: number, format: double, nullable: true}
          usual_latency_ms: {type: number, format: double, nullable: true}
          allowed_latency_ms: {type: number, format: double, nullable: true}
          server: {$ref: "#/components/schemas/ServerLoad"}
          refused_total: {type: integer, format: int64, description: "Requests that got `server_busy` since the node started, or would have in shadow mode."}
          idle: {type: boolean, description: "The node gets no requests for this limit, and its ceiling has refused none."}
          problem: {type: string, nullable: true, description: What keeps the node from sampling the service in `adapt.watch`.}
          gates:
            description: The gates before the server's pools, each over all processes. At most 16.
            type: array
            items:
              type: object
              required: [name, full, wait_ms, refused_per_s, entered_total, refused_total]
              properties:
                name: {type: string}
                full: {type: boolean, description: "Its wait is so long that the server counts as busy."}
                wait_ms: {type: number, format: double, description: The mean of the last few seconds.}
                refused_per_s: {type: number, format: double}
                entered_total: {type: integer, format: int64, description: Checkouts that got a place since the node started.}
                refused_total: {type: integer, format: int64, description: "Those that got `pool_busy`, or would have in shadow mode."}
    Bucket:
      description: One node's share, which is 0 unless the limit is spread. The totals count tokens since the node started.
      type: object
      required: [node, rate_per_s, size, level, offered_per_s, admitted_total, refused_total, would_refuse_total, lent_total,
                 borrowed_total]
      properties:
        node: {type: string}
        rate_per_s: {type: number, format: double}
        size: {type: number, format: double}
        level: {type: number, format: double}
        offered_per_s: {type: number, format: double, description: The node's present demand.}
        admitted_total: {type: number, format: double}
        refused_total: {type: number, format: double}
        would_refuse_total: {type: number, format: double}
        lent_total: {type: number, format: double}
        borrowed_total: {type: number, format: double}
        requests: {$ref: "#/components/schemas/RequestTotals"}
        lent_to:
          description: The live nodes that it has lent most to, at most 16. Missing if there are none.
          type: array
          items:
            type: object
            required: [node, total]
            properties:
              node: {type: string}
              total: {type: number, format: double, description: Tokens that were lent and not returned.}
    RequestTotals:
      description: Decided requests since the node started, whatever their costs. Missing if there are none.
      type: object
      required: [admitted_total, refused_total, would_refuse_total]
      properties:
        admitted_total: {type: integer, format: int64}
        refused_total: {type: integer, format: int64}
        would_refuse_total: {type: integer, format: int64}
        undecided_total: {type: integer, format: int64, description: "Requests that got no decision. Absent while there were none."}
    Breakers:
      description: The circuit breakers between nodes, in the status and in the buckets of a spread limit. Missing for a user with `limits` or `keys`.
      type: object
      required: [opened, unknown]
      properties:
        opened:
          description: The breakers that have ever opened. All others are closed.
          type: array
          items:
            type: object
            required: [node, peer, state, opened_total, probe_in_ms]
            properties:
              node: {type: string, description: The borrower.}
              peer: {type: string, description: The lender.}
              state: {type: string, enum: [closed, open, half_open]}
              opened_total: {type: integer, format: int64}
              probe_in_ms: {type: integer, format: int64, nullable: true, description: Null unless it is open and the peer is not dead.}
        unknown: {type: array, items: {type: string}, description: Live members that did not answer.}
    Bans:
      type: object
      required: [bans, next]
      properties:
        bans:
          type: array
          items:
            type: object
            required: [limit, key, hash, began_ms, ends_ms]
            properties:
              limit: {type: string}
              key: {type: string, nullable: true, description: Null if the limit keeps no keys.}
              hash: {type: string}
              began_ms: {type: integer, format: int64}
              ends_ms: {type: integer, format: int64}
              pause: {$ref: "#/components/schemas/PauseScope"}
        next: {type: string, nullable: true, description: Null on the last page.}
        warnings: {$ref: "#/components/schemas/Warnings"}
    UsageWindow:
      type: object
      nullable: true
      description: In Unix time. Only `previous_window` can be null, if it was not counted.
      required: [begins_ms, ends_ms]
      properties:
        begins_ms: {type: integer, format: int64}
        ends_ms: {type: integer, format: int64}
    PeriodTerms:
      description: Those of the key's last counted call in one window. Missing without such a call, or if neither is known.
      type: object
      required: [plan, quota]
      properties:
        plan: {type: string, nullable: true}
        quota: {type: number, format: double, nullable: true}
    Notices:
      type: object
      required: [notices, next, more, missed, restarted, silent_shards]
      properties:
        notices:
          type: array
          items:
            type: object
            required: [id, at_ms, limit, key, hash, percent, used, quota, window]
            properties:
              id: {type: string, description: "The same for each delivery of one notice. It names the key, the end of its window and the threshold, and ends with a number if the key has reached that threshold anew after a larger quota."}
              at_ms: {type: integer, format: int64}
              limit: {type: string}
              key: {type: string, nullable: true, description: Null if its text is not stored.}
              hash: {type: string}
              percent: {type: integer, description: The threshold.}
              credit: {type: boolean, description: Present and true if the key's credit has run out. `percent` is then 100.}
              used: {type: number, format: double, description: The key's use when the notice was recorded.}
              quota: {type: number, format: double, description: The quota that the threshold is a part of.}
              window: {$ref: "#/components/schemas/UsageWindow"}
        next: {type: string, description: The cursor for later notices. It is never null.}
        more: {type: boolean, description: Further notices are there already.}
        missed: {type: boolean, description: Some notices after the cursor were dropped before they were read.}
        restarted: {type: boolean, description: "The cursor is of a cluster with another number of shards, so this page begins with the oldest."}
        silent_shards: {type: array, items: {type: integer}, description: Shards without a leader that answers. Later pages have their notices.}
    Usage:
      type: object
      required: [limit, source, per_key, window, previous_window, exact, notes, keys, next]
      properties:
        limit: {type: string}
        key: {type: string, description: The one that was asked for.}
        source: {type: string, enum: [windows, sketch], description: "`windows` for counted use, or `sketch` for the largest users."}
        warnings: {$ref: "#/components/schemas/Warnings"}
        per_key: {type: boolean, description: "If false, `keys` has one entry, for the whole limit."}
        window: {$ref: "#/components/schemas/UsageWindow"}
        previous_window: {$ref: "#/components/schemas/UsageWindow"}
        exact: {type: boolean}
        notes: {type: array, items: {type: string}, description: Sentences that say why the figures are not exact. Their wording may change.}
        withheld: {type: number, format: double, description: "The largest part of a quota that crashes or a recovery withhold in this window, such as 0.005. Missing if there is none."}
        next: {type: string, nullable: true, description: The cursor of the next page.}
        keys:
          type: array
          items: {$ref: "#/components/schemas/KeyUse"}
    KeyUse:
      description: "`window` and `previous_window` are present if the key's windows are not the limit's, and its figures are then of these. `credit`, `credit_used`, `overage`, `previous_credit_used` and `previous_overage` are missing if all five are 0."
      type: object
      required: [key, hash, used, error, previous, previous_error, quota, remaining, runs_out_ms]
      properties:
        key: {type: string, nullable: true, description: Null if its text is not stored.}
        hash: {type: string, nullable: true, description: Null in a sketch.}
        used: {type: number, format: double, description: The tokens used in `window`.}
        error: {type: number, format: double, description: The true use is within this much of `used`.}
        previous: {type: number, format: double, nullable: true, description: The tokens used in `previous_window`. The fields that begin with `previous_` are of that window too.}
        previous_error: {type: number, format: double, nullable: true}
        quota: {type: number, format: double, nullable: true, description: "The key's present quota, or 0 if it is blocked. Null in a sketch, for an exempt key, and if a limit with `match` cannot tell the key's pattern."}
        remaining: {type: number, format: double, nullable: true, description: "What is left, which is negative in debt. Null if `quota` is."}
        runs_out_ms: {type: integer, format: int64, nullable: true, description: "When nothing will be left, by the key's pace in this window and the one before. It is the present time if nothing is left now, and null if the window ends first."}
        exempt: {type: boolean}
        credit: {type: number, format: double, description: The credit that is left.}
        credit_used: {type: number, format: double, description: The part of `used` that was credit.}
        overage: {type: number, format: double, description: The part of `used` that was overage.}
        previous_credit_used: {type: number, format: double}
        previous_overage: {type: number, format: double}
        advanced: {type: number, format: double, description: "Of a regional limit, the tokens that regions were given and have not settled. `error` includes them. Missing, with `previous_advanced`, if both are 0."}
        previous_advanced: {type: number, format: double}
        uncharged: {type: number, format: double, description: "The part of the use that was above its estimates and took no quota, since the limit has `overdraft: free`. Missing, with `previous_uncharged`, if both are 0."}
        previous_uncharged: {type: number, format: double}
        terms: {$ref: "#/components/schemas/PeriodTerms"}
        previous_terms: {$ref: "#/components/schemas/PeriodTerms"}
        window: {$ref: "#/components/schemas/UsageWindow"}
        previous_window: {$ref: "#/components/schemas/UsageWindow"}
        cut: {type: boolean, description: "`key` is only the beginning of the key."}
    RefusedKeys:
      type: object
      required: [limit, keys]
      properties:
        limit: {type: string}
        keys:
          type: array
          items:
            description: The true number of refusals lies between `at_least` and `refused`.
            type: object
            required: [key, refused, at_least]
            properties:
              key: {type: string}
              cut: {type: boolean, description: "Present and true if the key has more than 1024 bytes. `key` is then its beginning, followed by `...`."}
              refused: {type: integer, format: int64}
              at_least: {type: integer, format: int64}
    Explanation:
      description: "`pin` is the override that pins the limit's slots or adaptive rate. `slots` and `adapt` are of the whole limit. Of a quota, `use` has the key as the usage route lists it, always with its `window`; it is missing if the leader did not answer."
      type: object
      required: [limit, key, as_of_ms, kind, shadow, state, summary, terms, pin, left, ban, last_refusal, refusals_since_ms,
                 silent_nodes, decided_by, shares]
      properties:
        limit: {type: string}
        key: {type: string, nullable: true}
        as_of_ms: {type: integer, format: int64}
        kind: {type: string, nullable: true, description: "`spread`, `in-memory`, `slow`, `strict`, `slots` or `ceilings`."}
        shadow: {type: boolean}
        state:
          description: What a request of cost 1 would be told now, apart from shadow mode. It is `unknown` if no leader decided, and for `cl.throttle`. The status is 200 even then.
          type: string
          enum: [ok, exempt, unknown, empty, blocked, banned, too_costly, no_slot, too_many_keys, queue_full, paused]
        summary: {type: string, description: The state as a sentence. Its wording may change.}
        warnings: {$ref: "#/components/schemas/Warnings"}
        terms:
          description: The terms that hold. `source` is that of the highest layer, and `layers` has all of them.
          type: object
          nullable: true
          required: [source, plan, pattern, rate, burst, window, in_flight, blocked, exempt, override, layers]
          properties:
            source: {type: string, enum: [limit, keys, pattern, override]}
            plan: {type: string, nullable: true}
            pattern: {type: string, nullable: true, example: prefix trial-}
            rate: {type: string, nullable: true}
            burst: {type: number, format: double, nullable: true}
            window: {type: string, nullable: true}
            sliding: {type: boolean, description: Present for a sliding window.}
            in_flight: {type: integer, nullable: true}
            overage: {type: number, format: double}
            starts_on: {$ref: "#/components/schemas/StartsOn"}
            time_zone: {type: string}
            notify_at: {type: array, items: {type: integer}, description: Percentages.}
            notify_credit: {type: boolean}
            count_all: {type: boolean}
            regional: {type: boolean}
            blocked: {type: boolean}
            exempt: {type: boolean}
            override: {$ref: "#/components/schemas/ExplainedOverride"}
            layers: {$ref: "#/components/schemas/Layers"}
        pin: {$ref: "#/components/schemas/ExplainedOverride"}
        left:
          description: Tokens and free slots. Only a key with credit or overage has those fields. Null for a key that is blocked, banned, paused or exempt.
          type: object
          nullable: true
          required: [remaining, next_in_ms, full_in_ms, window_ends_ms, slots, free_slots]
          properties:
            remaining: {type: number, format: double, nullable: true, description: Negative in debt.}
            next_in_ms: {type: integer, format: int64, nullable: true}
            full_in_ms: {type: integer, format: int64, nullable: true}
            window_ends_ms: {type: integer, format: int64, nullable: true}
            slots: {type: integer, nullable: true}
            free_slots: {type: integer, nullable: true}
            credit: {type: number, format: double}
            window_credit: {type: number, format: double, description: The part of `credit` that ends with the window.}
            overage: {type: number, format: double, description: Served in this window.}
        ban:
          description: The end of the key's ban. That time is null in shadow mode.
          type: object
          nullable: true
          required: [ends_ms]
          properties:
            ends_ms: {type: integer, format: int64, nullable: true}
        pause:
          description: Only while the limit or the key is paused.
          type: object
          required: [ends_ms]
          properties:
            ends_ms: {type: integer, format: int64, nullable: true}
        last_refusal:
          type: object
          nullable: true
          required: [at_ms, reason, cost, node, shadow]
          properties:
            at_ms: {type: integer, format: int64}
            reason: {type: string, description: "A `Reason`, or `pool_busy` from a gate, which reports no cost."}
            cost: {type: number, format: double}
            node: {type: string, description: The node that the client asked.}
            shadow: {type: boolean, description: Shadow mode admitted the request.}
            by: {type: string, nullable: true, description: "Only if another part of the request was refused: its limit. It is null if that is deleted, or the user may not see it."}
            by_key: {type: string, description: "The key of that part, if it is another one and the node still knows it."}
            priority: {type: string, description: "The request's priority, if the limit keeps tokens from it."}
        refusals_since_ms: {type: integer, format: int64, description: "`last_refusal` covers all refusals after this time, except at the `silent_nodes`."}
        silent_nodes: {type: array, items: {type: string}, description: Members that did not answer.}
        decided_by:
          description: The bucket's shard and its leader. Both are null for a per-key limit without a key.
          type: object
          required: [shard, leader]
          properties:
            shard: {type: integer, nullable: true}
            leader: {type: string, nullable: true}
        use: {$ref: "#/components/schemas/KeyUse"}
        advances:
          description: Of a regional limit's key. Missing if it has none.
          type: array
          items:
            type: object
            required: [holder, tokens, ends_ms]
            properties:
              holder: {type: string, example: ap1 in ap}
              tokens: {type: number, format: double, description: As given. The holder may have spent some.}
              ends_ms: {type: integer, format: int64}
        shares:
          description: Of a spread limit.
          type: array
          items:
            type: object
            required: [node, size, rate_per_s, level, offered_per_s, planned_size, cause, why, override]
            properties:
              node: {type: string}
              size: {type: number, format: double}
              rate_per_s: {type: number, format: double}
              level: {type: number, format: double}
              offered_per_s: {type: number, format: double}
              planned_size: {type: number, format: double, nullable: true, description: The size that the leader plans.}
              cause: {type: string, nullable: true, example: demand, description: Why it plans that. reference/http-admin.md lists the causes.}
              why: {type: string}
              override: {$ref: "#/components/schemas/ExplainedOverride"}
              forecast: {type: number, format: double, nullable: true, description: The tokens per second that the node expects to be asked for.}
              load: {type: object, nullable: true, description: As the `load` of a member. A user with `limits` does not get it.}
              last_resize:
                type: object
                nullable: true
                required: [at_ms, from, to, reason, why]
                properties:
                  at_ms: {$ref: "#/components/schemas/UnixMs"}
                  from: {type: number, format: double}
                  to: {type: number, format: double}
                  reason: {type: string, example: threshold_high}
                  wanted: {type: number, format: double, nullable: true, description: "The size that `bucket.growth` or `bucket.shrink` asked for, before the shares were fitted into the limit."}
                  why_wanted: {type: string, nullable: true}
                  why: {type: string}
        slots: {$ref: "#/components/schemas/SlotsState"}
        adapt: {$ref: "#/components/schemas/AdaptState"}
        ceilings: {$ref: "#/components/schemas/Ceilings"}
        waiting: {$ref: "#/components/schemas/Waiting"}
    ExplainedOverride:
      type: object
      nullable: true
      required: [author, reason, expires_ms]
      properties:
        author: {type: string}
        reason: {type: string}
        expires_ms: {type: integer, format: int64, description: Unix time in milliseconds. 0 means never.}
        pin: {type: number, format: double, description: Only if the override has one.}
    Events:
      type: object
      required: [events]
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
    Event:
      type: object
      required: [at_ms, node, who, limit, member, key, from, to]
      properties:
        at_ms: {$ref: "#/components/schemas/UnixMs"}
        node: {type: string, description: The node that received the change.}
        who: {type: string, description: The user or client address that sent it.}
        limit: {type: string, nullable: true}
        member: {type: string, nullable: true, description: Set for the override of a node.}
        key: {type: string, nullable: true, description: Set for the override or reset of a key.}
        from: {type: string, nullable: true, description: The old value as text. Null for a creation.}
        to: {type: string, nullable: true, description: The new value as text. Null for a deletion.}
    History:
      type: object
      required: [members, events, limits]
      properties:
        members:
          type: array
          items:
            type: object
            required: [id, name, state, since_ms]
            properties:
              id: {type: string}
              name: {type: string}
              state: {type: string}
              since_ms: {type: integer, format: int64, nullable: true, description: Null if it predates this node's start.}
        events:
          description: The last 100 membership changes and leader failovers.
          type: array
          items:
            description: If `member` is set, `from` and `to` are its states. Otherwise they are the leaders of `shards`.
            type: object
            required: [at_ms, member, shards, from, to]
            properties:
              at_ms: {$ref: "#/components/schemas/UnixMs"}
              member: {type: string, nullable: true}
              shards: {type: array, items: {type: integer}}
              from: {type: string, nullable: true}
              to: {type: string, nullable: true}
        throttle:
          description: The tokens requested with `CL.THROTTLE` in the last hour. Absent if there were none.
          type: object
          required: [admitted, refused]
          properties:
            admitted: {type: number, format: double}
            refused: {type: number, format: double}
        limits_total: {type: integer, description: Only with `top`. How many limits match.}
        limits:
          description: Ranked by refused tokens.
          type: array
          items:
            description: Tokens in the last hour.
            type: object
            required: [name, admitted, refused, would_refuse]
            properties:
              name: {type: string}
              admitted: {type: number, format: double}
              refused: {type: number, format: double}
              would_refuse: {type: number, format: double}
    LimitHistory:
      type: object
      required: [name, points]
      properties:
        name: {type: string}
        points:
          description: One for each minute, summed over all nodes.
          type: array
          items:
            type: object
            required: [from_ms, until_ms, admitted_per_s, refused_per_s, would_refuse_per_s]
            properties:
              from_ms: {$ref: "#/components/schemas/UnixMs"}
              until_ms: {$ref: "#/components/schemas/UnixMs"}
              admitted_per_s: {type: number, format: double}
              refused_per_s: {type: number, format: double}
              would_refuse_per_s: {type: number, format: double}
              requests:
                description: The same in requests instead of tokens.
                type: object
                required: [admitted_per_s, refused_per_s, would_refuse_per_s]
                properties:
                  admitted_per_s: {type: number, format: double}
                  refused_per_s: {type: number, format: double}
                  would_refuse_per_s: {type: number, format: double}
        shares:
          description: Only for a spread limit, the size of each node's share over time. A node keeps these for 2,000 shares, such as 400 limits on five nodes. Of more than 100 limits, it keeps only those that were used in the last hour.
          type: object
          required: [nodes, samples]
          properties:
            nodes: {type: array, items: {type: string}}
            samples:
              type: array
              items:
                type: object
                required: [at_ms, burst, sizes]
                properties:
                  at_ms: {$ref: "#/components/schemas/UnixMs"}
                  burst: {type: number, format: double}
                  sizes: {type: array, items: {type: number, format: double}, description: In the order of `nodes`. It is 0 for a node that did not answer.}
        servers:
          description: Only for a limit with ceilings, the tokens that each node admitted over time, and its ceiling. A node keeps as many of these as of `shares`.
          type: array
          items:
            type: object
            required: [node, samples]
            properties:
              node: {type: string}
              samples:
                type: array
                items:
                  type: object
                  required: [at_ms, admitted_per_s, ceiling_per_s]
                  properties:
                    at_ms: {$ref: "#/components/schemas/UnixMs"}
                    admitted_per_s: {type: number, format: double}
                    ceiling_per_s: {type: number, format: double, nullable: true}
        levels:
          description: Only for a limit with slots or `adapt`, its present value, its use and the latency over time. Amounts are slots, or tokens per second.
          type: array
          items:
            type: object
            required: [at_ms, limit, used, latency_ms, unloaded_latency_ms]
            properties:
              at_ms: {$ref: "#/components/schemas/UnixMs"}
              limit: {type: number, format: double}
              used: {type: number, format: double}
              latency_ms: {type: number, format: double, nullable: true}
              unloaded_latency_ms: {type: number, format: double, nullable: true}
    KeyHolders:
      type: object
      required: [members]
      properties:
        members:
          type: array
          items:
            type: object
            required: [name, state, keys, accepts_plain, connection]
            properties:
              name: {type: string}
              state: {$ref: "#/components/schemas/MemberState"}
              keys: {type: array, items: {type: string}, description: Key ids with the newest first.}
              accepts_plain: {type: boolean, description: Whether the member talks to nodes without keys.}
              connection:
                description: The id of the key on the answering node's connection to the member, `plain` for plaintext, or null without a connection.
                type: string
                nullable: true
    User:
      type: object
      required: [name, may, limits, keys, all_limits, all_keys]
      properties:
        name: {type: string, nullable: true, description: "Null if the caller sent no token, or the node has no users file."}
        may: {type: array, items: {type: string, enum: [decide, read, metrics, operate]}}
        limits: {$ref: "#/components/schemas/Names"}
        keys: {$ref: "#/components/schemas/Names"}
        all_limits: {type: boolean, description: "False if the users file lists limits for the caller, even `*`."}
        all_keys: {type: boolean, description: "False if the users file lists keys for the caller, even `*`."}

    # ---- nodes ----
    DrainRequest:
      type: object
      additionalProperties: false
      properties:
        undo: {type: boolean, default: false}
    Drain:
      type: object
      required: [draining]
      properties:
        draining: {type: boolean}
    Leave:
      type: object
      required: [left]
      properties:
        left: {type: boolean}
    RemoveRequest:
      type: object
      additionalProperties: false
      required: [node]
      properties:
        node: {type: string, description: The member's name or id.}
    Removal:
      type: object
      required: [removed]
      properties:
        removed: {type: string}
    RecoverRequest:
      type: object
      additionalProperties: false
      required: [shard]
      properties:
        shard: {type: integer, minimum: 0}
        withhold: {type: integer, minimum: 0, maximum: 100, default: 0, description: The percentage of its burst that every bucket loses.}
        confirmed: {type: boolean, default: false}
    RestoreStep:
      type: object
      required: [number, pending, skipped]
      properties:
        number: {type: integer, format: int64, description: Identifies this restore.}
        pending:
          type: array
          items: {type: string}
          description: Shards that are not empty yet. After `finish`, members that do not serve the limits yet.
        skipped:
          type: array
          items: {type: string}
          description: What was not restored, and why.
    Recovery:
      type: object
      required: [recovered]
      properties:
        recovered: {type: integer, description: The shard's number.}
