// Reads the HTTP headers that a URL names, such as a webhook's event type, signature and delivery id.
import { quoted } from '../http-error.ts'
import { invalid } from '../routes.ts'
import type { TopicRequest } from '../topic-request.ts'
import type { Header } from './new-record.ts'

const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/
/** Only the end of a name counts, because Paypal-Auth-Algo and X-Event-Key, for example, are no credentials. */
const CREDENTIAL_ENDINGS = [
  'auth(orization|entication)?',
  'cookie2?',
  '(?<!idempotency.)token',
  'secret',
  'passw(or)?d',
  'credentials?',
  'jwt',
  'assertion',
  'oidc.data',
  '(api|access|auth|secret|private|subscription|functions|sas).?key'
]
const CREDENTIAL_NAME = new RegExp(`(${CREDENTIAL_ENDINGS.join('|')})$`, 'i')

/** The request's value of a header that `parameter` names. Node has decoded its bytes as Latin-1. Throws HttpError. */
export function namedHeader({ responder }: TopicRequest, parameter: string, name: string): string | null {
  if (!HEADER_NAME.test(name))
    throw invalid(`${parameter} has ${quoted(name)}, which is not the name of an HTTP header`)
  if (CREDENTIAL_NAME.test(name))
    throw invalid(`${parameter} cannot have ${quoted(name)}: the topic's readers must not see a credential`)
  const { headers } = responder.request
  const lowerCaseName = name.toLowerCase()
  return Object.hasOwn(headers, lowerCaseName) ? String(headers[lowerCaseName]) : null
}

/** The record headers for `keep_headers`. A header that the request lacks is left out. Throws HttpError. */
export function keptHeadersOf(request: TopicRequest): Header[] {
  const names = request.query.text('keep_headers')?.split(',') ?? []
  return [...new Set(names.map(name => name.trim()))].flatMap(name => {
    const value = namedHeader(request, 'keep_headers', name)
    return value === null ? [] : { key: name, value: Buffer.from(value, 'latin1'), mayDifferInRetry: true }
  })
}
