// What a client of the schema registry sends, over HTTP.
export interface RegistryResponse {
  readonly status: number
  readonly type: string | null
  // The tests assert on the body, so it has no fixed type.
  readonly body: Record<string, unknown>
}

export const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json'

export async function sendRequest(
  url: string,
  method = 'GET',
  body?: unknown,
  headers: object = {}
): Promise<RegistryResponse> {
  const sent = { method, headers: { 'Content-Type': CONTENT_TYPE, ...headers } }
  const response = await fetch(url, body === undefined ? sent : { ...sent, body: JSON.stringify(body) })
  const json = (await response.json()) as Record<string, unknown>
  return { status: response.status, type: response.headers.get('content-type'), body: json }
}

/** An Avro record with fields of type int. */
export function recordSchema(name: string, ...fields: readonly string[]): string {
  return JSON.stringify({ type: 'record', name, fields: fields.map(field => ({ name: field, type: 'int' })) })
}

export function register(url: string, subject: string, schema: string, headers?: object): Promise<RegistryResponse> {
  return sendRequest(`${url}/subjects/${subject}/versions`, 'POST', { schema }, headers)
}
