// The requests to the gateway that the parts share, and the fields of a record that they compare.
import assert from 'node:assert/strict'

export interface Gateway {
  readonly url: string
  /** The Authorization header, or null if the gateway has no logins. */
  readonly authorization: string | null
}

export interface StoredRecord {
  readonly partition: number
  readonly offset: number
  readonly key: string | null
  readonly value: string | null
}

export function headersOf({ authorization }: Gateway): Record<string, string> {
  return authorization === null ? {} : { Authorization: authorization }
}

async function request<T>(gateway: Gateway, method: string, path: string): Promise<T> {
  const response = await fetch(gateway.url + path, { method, headers: headersOf(gateway) })
  const text = await response.text()
  assert.equal(response.status, 200, `${method} ${path} has status ${response.status}: ${text}`)
  return JSON.parse(text) as T
}

/** An absolute URL that reads the topic, or one key of it, for as long as any run lasts. */
export async function signUrl(gateway: Gateway, topic: string, key: string | null = null): Promise<string> {
  const query = `expires_in_ms=${24 * 3_600_000}${key === null ? '' : `&key=${encodeURIComponent(key)}`}`
  return gateway.url + (await request<{ url: string }>(gateway, 'POST', `/topics/${topic}/signed-urls?${query}`)).url
}

export async function readPages(gateway: Gateway, topic: string): Promise<StoredRecord[]> {
  type Page = { records: StoredRecord[]; next: string; up_to_date: boolean }
  const records: StoredRecord[] = []
  for (let from = 'earliest'; ;) {
    const page = await request<Page>(gateway, 'GET', `/topics/${topic}?from=${from}`)
    records.push(...page.records)
    if (page.up_to_date) return records
    from = page.next
  }
}
