// Checks requests and responses of the admin API against its OpenAPI document.
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js'

type Content = Readonly<Record<string, { readonly schema: object }>>

interface DocumentedResponse {
  readonly $ref?: string
  readonly description: string
  readonly content?: Content
}

export interface DocumentedOperation {
  readonly operationId: string
  readonly security: readonly object[]
  readonly parameters: readonly { readonly name: string; readonly in: string; readonly schema: object }[]
  readonly requestBody?: { readonly content: Content }
  readonly responses: Readonly<Record<string, DocumentedResponse>>
}

interface OpenApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, DocumentedOperation>>>>
  readonly components: { readonly schemas: object; readonly responses: { readonly Error: DocumentedResponse } }
}

export interface CheckedResponse {
  readonly status: number
  readonly body: unknown
  /** How the response differs from the document. */
  readonly problems: readonly string[]
}

const JSON_TYPE = 'application/json'
const FORMATS = { int64: true, 'date-time': /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/ } as const

export function errorCodesOf({ description }: DocumentedResponse): string[] {
  return Array.from(description.matchAll(/`(\w+)`/g), ([, code = '']) => code)
}

/** Unlike the served schemas, the checker rejects undocumented fields. */
export class OpenApiChecker {
  readonly document: OpenApiDocument
  /** The key has the form of the route table: `GET /api/v1/topics/:name`. */
  readonly operations: ReadonlyMap<string, DocumentedOperation>
  readonly #ajv = new Ajv2020({ strict: true, allErrors: true, formats: FORMATS, keywords: ['components'] })

  constructor(text: string) {
    this.document = JSON.parse(text, (_, value: unknown) => {
      const hasFields = typeof value === 'object' && value !== null && 'properties' in value
      return hasFields ? { ...value, additionalProperties: false } : value
    }) as OpenApiDocument
    this.#ajv.addSchema({ components: this.document.components }, 'document')
    this.operations = new Map(
      Object.entries(this.document.paths).flatMap(([path, methods]) =>
        Object.entries(methods).map(([method, operation]) => {
          return [`${method.toUpperCase()} ${path.replaceAll(/\{(\w+)\}/g, ':$1')}`, operation] as const
        })
      )
    )
  }

  /** Throws if the schema is invalid, or refers to a schema that the document lacks. */
  compile(schema: object): ValidateFunction {
    return this.#ajv.compile(JSON.parse(JSON.stringify(schema).replaceAll('"#/', '"document#/')) as object)
  }

  /** How a JSON request body differs from the document. */
  requestProblems(route: string, body: unknown): string[] {
    return this.#problems(this.operations.get(route)?.requestBody?.content, JSON_TYPE, body)
  }

  responseProblems(route: string, status: number, body: unknown, type = JSON_TYPE): string[] {
    const response = this.operations.get(route)?.responses[status]
    if (response === undefined) return [`the status ${status} is undocumented`]
    const { error } = body as { error?: string }
    if (error !== undefined && !errorCodesOf(response).includes(error)) return [`the code ${error} is undocumented`]
    const { content } = response.$ref === undefined ? response : this.document.components.responses.Error
    return this.#problems(content, type, body)
  }

  async check(route: string, response: Response): Promise<CheckedResponse> {
    const [type] = (response.headers.get('content-type') ?? '').split(';')
    const body: unknown = await (type === JSON_TYPE ? response.json() : response.text())
    return { status: response.status, body, problems: this.responseProblems(route, response.status, body, type) }
  }

  #problems(content: Content | undefined, type: string, body: unknown): string[] {
    const schema = content?.[type]?.schema
    if (schema === undefined) return [`the type ${type} is undocumented`]
    const validate = this.compile(schema)
    if (validate(body)) return []
    return (validate.errors ?? []).map(each => `${each.instancePath} ${each.message} ${JSON.stringify(each.params)}`)
  }
}
