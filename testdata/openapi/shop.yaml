openapi: 3.0.3
info: {title: Shop, version: "1"}
servers: [{url: "https://elsewhere.example"}]
paths:
  /orders:
    get:
      operationId: orders/list
      description: |
        Lists the orders of the café,
        newest first.
      parameters:
        - {name: ids, in: query, explode: false, schema: {type: array, items: {type: integer}}}
        - {name: filter, in: query, style: deepObject, schema: {type: object}}
        - {name: sort, in: query, schema: {type: string, enum: [up, down]}}
        - {name: Authorization, in: header, required: true, schema: &text {type: string}}
        - {name: Host, in: header, schema: *text}
        - {name: X-Key, in: header, schema: *text}
      responses:
        200: {description: The orders}
    post:
      requestBody:
        required: true
        content:
          application/xml: {schema: {$ref: "#/components/schemas/Order"}}
          application/json: {schema: {$ref: "#/components/schemas/Order"}}
    delete:
      operationId: purge
      parameters: [{name: dry_run, in: query, schema: {type: boolean}}]
  /orders/{id}:
    parameters: [{name: id, in: path, required: true, schema: *text}]
    patch:
      operationId: patch
      parameters:
        - {name: id, in: query, schema: {type: integer}}
        - {name: Idempotency-Key, in: header, schema: *text}
      requestBody:
        content:
          application/json-patch+json: {schema: {type: array, items: {type: object}}}
  /orders/all:
    patch:
      parameters: [{name: limit, in: query, schema: {type: integer, maximum: ten}}]
  /payments:
    post:
      operationId: pay
      tags: [cash]
      requestBody:
        content:
          application/x-www-form-urlencoded:
            schema: {type: object, properties: {$ref: "#/components/x-payment"}}
            encoding: {tags: {style: deepObject, explode: true}}
  /note:
    put:
      operationId: note
      requestBody: {content: {text/plain: {schema: *text}}}
  /files:
    post:
      requestBody: {required: true, content: {multipart/form-data: {schema: {type: object}}}}
  /session:
    get:
      parameters: [{name: sid, in: cookie, required: true}]
    trace: {}
  /../admin:
    get: {}
webhooks:
  paid: {post: {}}
components:
  x-payment: {amount: {type: integer}, tags: {type: object}}
  securitySchemes:
    key: {type: apiKey, in: header, name: X-Key}
  schemas:
    Order:
      allOf:
        - {type: object, required: [id], properties: {id: {type: string, readOnly: true}}}
        - required: [total]
          properties:
            total: {type: number, minimum: 0, exclusiveMinimum: true}
            note: {type: string, nullable: true}
            parent: {$ref: "#/components/schemas/Order"}
