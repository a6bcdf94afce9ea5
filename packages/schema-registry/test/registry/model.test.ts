import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { TestClient } from '../client.ts'
import { MemorySchemaLog } from '../memory-log.ts'

const SUBJECTS = ['a', 'b']
const TEXTS = ['"int"', '"long"', '"string"']

const step = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.record({
      do: fc.constant('register' as const),
      subject: fc.constantFrom(...SUBJECTS),
      text: fc.constantFrom(...TEXTS)
    })
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('delete' as const),
      subject: fc.constantFrom(...SUBJECTS),
      isPermanent: fc.boolean()
    })
  },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constant('delete-version' as const),
      subject: fc.constantFrom(...SUBJECTS),
      version: fc.integer({ min: 1, max: 4 }),
      isPermanent: fc.boolean()
    })
  }
)

type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

interface Version {
  readonly version: number
  readonly text: string
  readonly id: number
  isDeleted: boolean
}

/** A minimal reference model of the registry. */
class Model {
  readonly subjects = new Map<string, Version[]>(SUBJECTS.map(subject => [subject, []]))
  #maxId = 0

  /** The expected response: an id and a version, a list of versions, or an error code. */
  run(action: Step): unknown {
    const versions = this.subjects.get(action.subject) ?? []
    switch (action.do) {
      case 'register':
        return this.#register(action.subject, versions, action.text)
      case 'delete': {
        const alive = versions.filter(({ isDeleted }) => !isDeleted)
        if (versions.length === 0) return 40401
        if (!action.isPermanent && alive.length === 0) return 40404
        if (action.isPermanent && alive.length > 0) return 40405
        if (action.isPermanent) this.subjects.set(action.subject, [])
        for (const version of alive) version.isDeleted = true
        return (action.isPermanent ? versions : alive).map(({ version }) => version)
      }
      case 'delete-version': {
        const found = versions.find(({ version }) => version === action.version)
        if (found === undefined) return versions.length === 0 ? 40401 : 40402
        if (action.isPermanent !== found.isDeleted) return found.isDeleted ? 40406 : 40407
        if (action.isPermanent)
          this.subjects.set(
            action.subject,
            versions.filter(version => version !== found)
          )
        found.isDeleted = true
        return found.version
      }
    }
  }

  #register(subject: string, versions: Version[], text: string): unknown {
    const same = versions.findLast(version => version.text === text && !version.isDeleted)
    if (same !== undefined) return { id: same.id, version: same.version }
    const id = [...this.subjects.values()].flat().find(version => version.text === text)?.id ?? ++this.#maxId
    const version = (versions.at(-1)?.version ?? 0) + 1
    const kept = versions.filter(old => old.id !== id)
    this.subjects.set(subject, [...kept, { version, text, id, isDeleted: false }])
    return { id, version }
  }
}

async function run(client: TestClient, action: Step): Promise<unknown> {
  const query = 'isPermanent' in action && action.isPermanent ? '?permanent=true' : ''
  const response =
    action.do === 'register'
      ? await client.register(action.subject, action.text)
      : await client.send(
          'DELETE',
          `/subjects/${action.subject}${action.do === 'delete' ? '' : `/versions/${action.version}`}${query}`
        )
  if (response.status !== 200) return response.body['error_code']
  return action.do === 'register' ? { id: response.body['id'], version: response.body['version'] } : response.body
}

const QUERY_PATHS = [
  ...SUBJECTS.map(subject => `/schemas?subjectPrefix=${subject}&deleted=true`),
  ...[1, 2, 3, 4].flatMap(id => [`/schemas/ids/${id}`, `/schemas/ids/${id}/versions?deleted=true`])
]

async function everything(client: TestClient): Promise<unknown> {
  return Promise.all(QUERY_PATHS.map(async target => (await client.get(target)).body))
}

/** Compaction leaves the second deletion only: version 1 is then deleted after the other subject has its schema. */
const ORDER_CHANGES: Step[] = [
  { do: 'register', subject: 'a', text: '"string"' },
  { do: 'delete', subject: 'a', isPermanent: false },
  { do: 'register', subject: 'b', text: '"string"' },
  { do: 'register', subject: 'a', text: '"int"' },
  { do: 'delete', subject: 'a', isPermanent: false }
]

test('responses match the model, also after a replay of the topic with or without compaction', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), async steps => {
      const client = new TestClient()
      await client.send('PUT', '/config', { compatibility: 'NONE' })
      const model = new Model()
      for (const action of steps) expect(await run(client, action)).toEqual(model.run(action))
      const listed = (await client.get('/schemas?deleted=true')).body.map(item => item as Record<string, unknown>)
      const expected = SUBJECTS.flatMap(subject =>
        (model.subjects.get(subject) ?? []).map(({ version, id }) => [subject, version, id])
      )
      expect(listed.map(({ subject, version, id }) => [subject, version, id])).toEqual(expected)
      for (const withoutTombstones of [false, true]) {
        const log = new MemorySchemaLog()
        Object.assign(log, { records: client.log.records, endOffset: client.log.endOffset })
        log.compact(withoutTombstones)
        expect(await everything(new TestClient(log))).toEqual(await everything(client))
      }
    }),
    { numRuns: 300, examples: [[ORDER_CHANGES]] }
  )
})
