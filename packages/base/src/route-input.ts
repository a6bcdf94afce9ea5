// Compares an HTTP request with the input that its route declares, so that a route ignores nothing silently.

export interface Parameter {
  readonly isRepeatable?: true
  /** Unset if any text is valid, or if the route checks the value. An empty value stands for the default. */
  readonly format?: { readonly pattern: RegExp; readonly description: string }
}

/** What a JSON value may contain. An array has the shape of its items. Null stands for an absent value. */
export type Shape = 'any' | 'string' | 'integer' | 'boolean' | readonly [Shape] | Fields

export interface Fields {
  readonly [name: string]: Shape
}

export interface RouteInput {
  /** Default: the route takes no parameter. */
  readonly query?: Readonly<Record<string, Parameter>>
  /** Selects the undeclared parameters that the route's clients send, and that must not fail their requests. */
  readonly toleratesParameter?: (name: string, value: string) => boolean
  /** The JSON body. The route checks for missing fields. Default: it takes no body. */
  readonly body?: Shape
}

export interface InputProblem {
  readonly part: 'query' | 'body'
  /** It quotes no value, because that may be a password. */
  readonly message: string
}

export const TEXT: Parameter = {}
export const REPEATABLE: Parameter = { isRepeatable: true }

export function matching(pattern: RegExp, description: string): Parameter {
  return { format: { pattern, description } }
}

/** The values must have no character that is special in a pattern. */
export function oneOf(...values: readonly string[]): Parameter {
  return matching(new RegExp(`^(${values.join('|')})$`), `one of ${values.join(', ')}`)
}

/** jQuery and others add this parameter to avoid cached responses. */
const CACHE_BUSTER = '_'
const NAME_LENGTH_MAX = 80

/** Whether a body is one that HTTP libraries send for a request without arguments. */
export function isEmptyBody(body: string): boolean {
  return /^(\{\s*\}|null|)$/.test(body.trim())
}

/** Returns the first part of the request that the route would not use, or null. */
export function inputProblem(
  input: RouteInput,
  { query, body = '' }: { readonly query: URLSearchParams; readonly body?: string }
): InputProblem | null {
  const queryMessage = queryProblem(input, query)
  if (queryMessage !== null) return { part: 'query', message: queryMessage }
  const message = isEmptyBody(body) ? null : bodyProblem(input, body)
  return message === null ? null : { part: 'body', message }
}

function queryProblem(input: RouteInput, query: URLSearchParams): string | null {
  const { query: parameters = {}, toleratesParameter } = input
  const firstValues = new Map<string, string>()
  for (const [name, value] of query) {
    if (!Object.hasOwn(parameters, name)) {
      if (name === CACHE_BUSTER || toleratesParameter?.(name, value) === true) continue
      const remedy = listed("the URL's query takes", parameters) + listed('the JSON body takes', input.body)
      return `unknown parameter ${shortened(name)}${remedy || '; this route takes none'}`
    }
    const { isRepeatable = false, format } = parameters[name] as Parameter
    if (!isRepeatable && (firstValues.get(name) ?? value) !== value) return `the parameter ${name} is repeated`
    firstValues.set(name, value)
    if (value !== '' && format?.pattern.test(value) === false)
      return `the parameter ${name} must be ${format.description}`
  }
  return null
}

function bodyProblem({ query, body: shape }: RouteInput, body: string): string | null {
  const queryRemedy = listed("the URL's query takes", query)
  if (shape === undefined) return `this route takes no body${queryRemedy}`
  let value: unknown
  try {
    value = JSON.parse(body)
  } catch {
    return 'the body is not valid JSON'
  }
  const problem = shapeProblem(shape, value, '')
  return problem?.startsWith('unknown') === true ? problem + queryRemedy : problem
}

/** `path` names the value, and is empty for the whole body. */
function shapeProblem(shape: Shape, value: unknown, path: string): string | null {
  if (value === null || shape === 'any') return null
  const subject = path === '' ? 'the body' : `the field ${path}`
  if (shape === 'integer') return Number.isInteger(value) ? null : `${subject} must be an integer`
  if (typeof shape === 'string') return typeof value === shape ? null : `${subject} must be a ${shape}`
  const isList = isListShape(shape)
  if (typeof value !== 'object' || Array.isArray(value) !== isList)
    return `${subject} must be ${isList ? 'an array' : 'an object'}`
  for (const [name, item] of Object.entries(value)) {
    const itemPath = isList ? `${path}[${name}]` : `${path}${path === '' ? '' : '.'}${shortened(name)}`
    const isKnown = isList || Object.hasOwn(shape, name)
    if (!isKnown && item !== null) return `unknown field ${itemPath}${listed(`${subject} takes`, shape) || '; send {}'}`
    const problem = isKnown ? shapeProblem(isList ? shape[0] : (shape[name] as Shape), item, itemPath) : null
    if (problem !== null) return problem
  }
  return null
}

function isListShape(shape: Shape): shape is readonly [Shape] {
  return Array.isArray(shape)
}

function listed(introduction: string, members: object | string | undefined): string {
  const names = typeof members === 'object' ? Object.keys(members) : []
  return names.length === 0 ? '' : `; ${introduction} ${names.join(', ')}`
}

function shortened(name: string): string {
  return name.length > NAME_LENGTH_MAX ? `${name.slice(0, NAME_LENGTH_MAX)}…` : name
}
