openapi: 3.1.0
info:
  title: Tessera's REST interface
  version: 0.1.0
  description: >-
    Reads, writes and scans in the formats of RonDB's REST server. The page rest.md explains values, privileges and
    retries. A request body has at most 4 MiB. The examples use the table shop.items (id INT PRIMARY KEY,
    name VARCHAR(20), stock INT, KEY by_stock (stock)).
servers:
  - url: http://127.0.0.1:8306
security:
  - basic: []
  - apiKey: []

paths:
  /0.1.0/{database}/{table}/pk-insert:
    parameters: &table
      - $ref: '#/components/parameters/database'
      - $ref: '#/components/parameters/table'
    post:
      operationId: insertRow
      summary: Inserts a row. The status is 409 if its key exists.
      requestBody: {$ref: '#/components/requestBodies/Write'}
      responses: &write_responses
        '200': {$ref: '#/components/responses/Row'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/NotJson'}
        '429': {$ref: '#/components/responses/Limited'}
        '500': {$ref: '#/components/responses/InDoubt'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {$ref: '#/components/responses/Full'}
  /0.1.0/{database}/{table}/pk-write:
    parameters: *table
    post:
      operationId: writeRow
      summary: Updates a row, or inserts it if its key does not exist.
      requestBody: {$ref: '#/components/requestBodies/Write'}
      responses: *write_responses
  /0.1.0/{database}/{table}/pk-update:
    parameters: *table
    post:
      operationId: updateRow
      summary: Updates a row. The status is 404 if its key does not exist.
      requestBody: {$ref: '#/components/requestBodies/Write'}
      responses: *write_responses
  /0.1.0/{database}/{table}/pk-read:
    parameters: *table
    post:
      operationId: readRow
      summary: Reads a row. Without readColumns, it returns all columns outside the key.
      requestBody: {$ref: '#/components/requestBodies/Read'}
      responses: &read_responses
        '200': {$ref: '#/components/responses/Row'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '429': {$ref: '#/components/responses/Limited'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /0.1.0/{database}/{table}/pk-delete:
    parameters: *table
    delete: &delete_row
      operationId: deleteRow
      summary: Deletes a row, and returns its readColumns. The status is 404 if its key does not exist.
      requestBody: {$ref: '#/components/requestBodies/Read'}
      responses: *write_responses
    post:
      <<: *delete_row
      operationId: deleteRowByPost
  /0.1.0/batchwrite:
    post:
      operationId: writeRows
      summary: Runs writes in order. Each has its own code, and those that succeed commit together.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/WriteBatch'}
            example:
              operations:
                - method: POST
                  relative-url: shop/items/pk-write
                  body: {filters: [{column: id, value: 1}], writeColumns: [{column: stock, value: 7}]}
      responses: &write_batch_responses
        <<: *write_responses
        '200': {$ref: '#/components/responses/Results'}
  /0.1.0/batch:
    post:
      operationId: readRows
      summary: Reads rows of any tables at one snapshot. Each read has its own code.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReadBatch'}
            example:
              operations:
                - {method: POST, relative-url: shop/items/pk-read, body: {filters: [{column: id, value: 1}]}}
      responses:
        <<: *read_responses
        '200': {$ref: '#/components/responses/Results'}
  /0.1.0/{database}/{table}/scan:
    parameters: *table
    post:
      operationId: scanRows
      summary: Reads the rows in some ranges of an index, or of the whole table, that pass a filter.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Scan'}
            example:
              limit: 10
              filters: {op: ISNULL, column: name}
              index:
                name: by_stock
                key_columns: [stock]
                ranges: [{lower: {values: [5], inclusive: true}}]
                order: desc
      responses:
        <<: *read_responses
        '200': {$ref: '#/components/responses/Rows'}
  /0.1.0/batchdelete:
    delete: &delete_rows
      operationId: deleteRows
      summary: Runs deletes in order. Each has its own code, and those that succeed commit together.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DeleteBatch'}
            example:
              operations:
                - {method: POST, relative-url: shop/items/pk-delete, body: {filters: [{column: id, value: 1}]}}
      responses: *write_batch_responses
    post:
      <<: *delete_rows
      operationId: deleteRowsByPost
  /0.1.0/ping:
    get:
      operationId: ping
      summary: Tells whether the SQL daemon runs.
      security: []
      responses:
        '200':
          description: The daemon runs.
          content: {text/plain: {schema: {const: ''}}}
  /0.1.0/health:
    get:
      operationId: health
      summary: The health check, with RonDB's bodies.
      security: []
      responses:
        '200':
          description: The daemon serves.
          content: {text/plain: {schema: {const: '1'}}}
        '503':
          description: The daemon does not serve.
          content: {text/plain: {schema: {const: '0'}}}
  /ready:
    get:
      operationId: ready
      summary: The health check for load balancers, with a line that gives the reason.
      security: []
      responses:
        '200':
          description: The daemon serves.
          content: &line {text/plain: {schema: {type: string}}}
        '503': {$ref: '#/components/responses/Unavailable'}

components:
  securitySchemes:
    basic: {type: http, scheme: basic, description: The name and the password of a SQL account.}
    apiKey: {type: apiKey, in: header, name: X-API-KEY, description: USER.PASSWORD of a SQL account.}

  parameters:
    database: {name: database, in: path, required: true, schema: {$ref: '#/components/schemas/Name'}, example: shop}
    table: {name: table, in: path, required: true, schema: {$ref: '#/components/schemas/Name'}, example: items}

  requestBodies:
    Read:
      required: true
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Read'}
          example: {filters: [{column: id, value: 1}], readColumns: [{column: name}]}
    Write:
      required: true
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Write'}
          example: {filters: [{column: id, value: 1}], writeColumns: [{column: name, value: Globe}]}

  responses:
    Row:
      description: The operation has succeeded.
      content:
        application/json:
          schema:
            type: object
            required: [code, operationId, data]
            additionalProperties: false
            properties:
              code: {const: 200}
              operationId: {type: string}
              data: {$ref: '#/components/schemas/Row'}
    Results:
      description: The batch has run. The results are in the order of the operations.
      content:
        application/json:
          schema:
            type: object
            required: [result]
            additionalProperties: false
            properties:
              result: {type: array, items: {$ref: '#/components/schemas/Result'}}
    Rows:
      description: The rows of the scan, and their number.
      content:
        application/json:
          schema:
            type: object
            required: [data, rows]
            additionalProperties: false
            properties:
              data: {type: array, items: {$ref: '#/components/schemas/Row'}}
              rows: {type: integer}
    BadRequest: {description: 'The request is malformed, or a column, a CHECK constraint or a trigger refuses it.', content: *line}
    Unauthorized: {description: The login has failed., content: *line}
    Forbidden: {description: 'The account lacks a privilege, or the server or the database is read-only.', content: *line}
    NotFound: {description: The row or the table does not exist., content: *line}
    Conflict: {description: A unique key or a foreign key refuses the write., content: *line}
    TooLarge: {description: 'The request, its transaction or its response exceeds a limit.', content: *line}
    NotJson: {description: The field Content-Type is not application/json., content: *line}
    Limited: {description: The account has reached a resource limit., content: *line}
    InDoubt: {description: The writes may have committed., content: *line}
    Unavailable: {description: Nothing was changed. Try again., content: *line}
    Full: {description: 'There is no room for the row, or the write exceeds a quota of its database.', content: *line}

  schemas:
    Name: {type: string, minLength: 1, maxLength: 64}
    OperationId: {type: [string, 'null'], maxLength: 256, description: Up to 256 bytes that the response repeats.}
    Row: {type: object, description: The values by the names of their columns.}
    Key:
      description: Each column of the primary key with its value.
      type: array
      minItems: 1
      items:
        type: object
        required: [column, value]
        additionalProperties: false
        properties:
          column: {$ref: '#/components/schemas/Name'}
          value: {type: [number, string, boolean]}
    ReadColumns:
      type: [array, 'null']
      items:
        type: object
        required: [column]
        additionalProperties: false
        properties:
          column: {$ref: '#/components/schemas/Name'}
          dataReturnType: {enum: [default, null]}
    Read:
      type: object
      required: [filters]
      additionalProperties: false
      properties:
        filters: {$ref: '#/components/schemas/Key'}
        readColumns: {$ref: '#/components/schemas/ReadColumns'}
        operationId: {$ref: '#/components/schemas/OperationId'}
    Write:
      type: object
      required: [filters, writeColumns]
      additionalProperties: false
      properties:
        filters: {$ref: '#/components/schemas/Key'}
        writeColumns:
          type: array
          items:
            type: object
            required: [column, value]
            additionalProperties: false
            properties:
              column: {$ref: '#/components/schemas/Name'}
              value: {description: Only a JSON column takes an array or an object.}
        operationId: {$ref: '#/components/schemas/OperationId'}
    ReadBatch:
      type: object
      required: [operations]
      additionalProperties: false
      properties:
        operations:
          type: array
          minItems: 1
          maxItems: 10000
          items:
            type: object
            required: [method, relative-url, body]
            additionalProperties: false
            properties:
              method: {const: POST}
              relative-url: {type: string, pattern: '^/?[^/]+/[^/]+/pk-read$'}
              body: {$ref: '#/components/schemas/Read'}
    WriteBatch:
      type: object
      required: [operations]
      additionalProperties: false
      properties:
        operations:
          type: array
          minItems: 1
          maxItems: 10000
          items:
            type: object
            required: [method, relative-url, body]
            additionalProperties: false
            properties:
              method: {const: POST}
              relative-url: {type: string, pattern: '^/?[^/]+/[^/]+/pk-(write|insert|update)$'}
              body: {$ref: '#/components/schemas/Write'}
    DeleteBatch:
      type: object
      required: [operations]
      additionalProperties: false
      properties:
        operations:
          type: array
          minItems: 1
          maxItems: 10000
          items:
            type: object
            required: [method, relative-url, body]
            additionalProperties: false
            properties:
              method: {enum: [POST, DELETE]}
              relative-url: {type: string, pattern: '^/?[^/]+/[^/]+/pk-delete$'}
              body: {$ref: '#/components/schemas/Read'}
    Result:
      type: object
      required: [code, message, body]
      additionalProperties: false
      properties:
        code: {enum: [200, 400, 401, 403, 404, 409, 413, 429, 507]}
        message: {type: string}
        body:
          type: object
          required: [operationId, data]
          additionalProperties: false
          properties:
            operationId: {type: string}
            data: {$ref: '#/components/schemas/Row'}
    Scan:
      type: object
      required: [limit]
      additionalProperties: false
      properties:
        limit: {type: integer, minimum: 0, maximum: 10000}
        readColumns: {$ref: '#/components/schemas/ReadColumns'}
        filters:
          oneOf: [{$ref: '#/components/schemas/Filter'}, {type: 'null'}]
        index: {$ref: '#/components/schemas/Index'}
    Filter:
      description: A tree of at most 256 nodes.
      oneOf:
        - type: object
          required: [op, column, cond, value]
          additionalProperties: false
          properties:
            op: {const: CMP}
            column: {$ref: '#/components/schemas/Name'}
            cond: {enum: [EQ, NE, LT, LE, GT, GE]}
            value: {type: [number, string, boolean]}
        - type: object
          required: [op, column]
          additionalProperties: false
          properties:
            op: {enum: [ISNULL, ISNOTNULL]}
            column: {$ref: '#/components/schemas/Name'}
        - type: object
          required: [op, args]
          additionalProperties: false
          properties:
            op: {enum: [AND, OR, NAND, NOR]}
            args: {type: array, minItems: 2, items: {$ref: '#/components/schemas/Filter'}}
    Index:
      type: [object, 'null']
      required: [name, key_columns]
      additionalProperties: false
      properties:
        name: {$ref: '#/components/schemas/Name'}
        key_columns: {type: array, minItems: 1, uniqueItems: true, items: {$ref: '#/components/schemas/Name'}}
        order: {enum: [asc, desc, '', null]}
        ranges:
          description: Their bounds have at most 256 values in all.
          type: [array, 'null']
          maxItems: 256
          items:
            type: object
            additionalProperties: false
            properties:
              lower: {$ref: '#/components/schemas/Bound'}
              upper: {$ref: '#/components/schemas/Bound'}
    Bound:
      description: A bound without values sets no limit.
      type: [object, 'null']
      additionalProperties: false
      properties:
        values: {type: [array, 'null'], items: {type: [number, string, boolean, 'null']}}
        inclusive: {type: [boolean, 'null']}
      if: {required: [values], properties: {values: {type: array, minItems: 1}}}
      then: {required: [inclusive], properties: {inclusive: {type: boolean}}}
