import type { RegistryRequest, RegistryResponse } from '@streambus/schema-registry'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { SchemaRoute } from '../../../src/http/schema-registry/schema-route.ts'
import type { SchemasLeader } from '../../../src/http/schema-registry/topic-reader.ts'

function request(method = 'GET'): RegistryRequest {
  return { method, path: '/subjects', query: new URLSearchParams('deleted=true'), accept: undefined, body: '' }
}

function response(status: number, text: string): RegistryResponse {
  return { status, contentType: 'application/json', text, route: '/subjects' }
}

/** `places` lists the leader of `_schemas` at each successive lookup. */
function setup(places: SchemasLeader[], responses: { here?: RegistryResponse; there?: RegistryResponse | null }) {
  const clock = new ManualClock()
  const asked: unknown[] = []
  const route = new SchemaRoute({
    clock,
    locateLeader: () => (places.length > 1 ? places.shift() : places[0]) as SchemasLeader,
    sendRpc(...rpcArgs) {
      asked.push(rpcArgs)
      return Promise.resolve((responses.there ?? null) as never)
    },
    handle: ({ query }) => Promise.resolve(responses.here ?? response(200, `here ${query.get('deleted')}`))
  })
  /** Lets the pauses between attempts pass. */
  const settled = async (pending: Promise<RegistryResponse>): Promise<RegistryResponse> => {
    let isDone = false
    void pending.then(() => {
      isDone = true
    })
    while (!isDone) {
      await new Promise(setImmediate)
      clock.advance(50)
    }
    return pending
  }
  return { route, asked, settled }
}

test('a request is handled by the leader of _schemas', async () => {
  const { route, asked, settled } = setup([2], { there: response(200, 'there') })
  expect((await settled(route.handle(request()))).text).toBe('there')
  const { query: _, ...rest } = request()
  expect(asked).toEqual([[2, 'schemaRequest', [rest, 'deleted=true']]])
  expect(await route.handleForwarded(rest, 'deleted=true')).toBeNull()
  expect((await setup(['here'], {}).route.handleForwarded(rest, 'deleted=true'))?.text).toBe('here true')
})

test('a request waits while the topic has no leader, and is then forwarded to the new leader', async () => {
  const waiting = setup(['offline', 'offline', 3], { there: response(200, 'there') })
  expect((await waiting.settled(waiting.route.handle(request()))).text).toBe('there')
  const made = setup(['here', 2], { here: response(500, 'no leader'), there: response(200, 'there') })
  expect((await made.settled(made.route.handle(request('POST')))).text).toBe('there')
  const failing = setup(['here'], { here: response(500, 'full') })
  expect((await failing.settled(failing.route.handle(request()))).text).toBe('full')
  const offline = setup(['offline'], {})
  expect((await offline.settled(offline.route.handle(request()))).status).toBe(503)
})

test('a slow first attempt does not use up the time for retries', async () => {
  const clock = new ManualClock()
  let leader: SchemasLeader = 'here'
  const route = new SchemaRoute({
    clock,
    locateLeader: () => leader,
    sendRpc: async () => response(200, 'there') as never,
    async handle() {
      clock.advance(11_000)
      leader = 2
      return response(500, 'not the leader')
    }
  })
  const pending = route.handle(request('POST'))
  await new Promise(setImmediate)
  clock.advance(50)
  expect((await pending).text).toBe('there')
})

test('the error names a leader that does not respond', async () => {
  const { route, settled } = setup([2], { there: null })
  expect((await settled(route.handle(request()))).text).toContain('broker 2, which leads the topic _schemas, does not')
})

test('a DELETE with an unknown outcome is not retried', async () => {
  const { route, asked, settled } = setup([2], { there: null })
  expect((await settled(route.handle(request('DELETE')))).status).toBe(503)
  expect(asked).toHaveLength(1)
})
