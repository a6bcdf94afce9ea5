import { inProcessRegistry, listSubjects, type Registry, readSubject } from '@streambus/admin'
import { memoryRegistry } from '@streambus/schema-registry'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { importSchemas } from '../../../src/mirror/link/schema-import.ts'

function newRegistry(): Registry {
  const api = memoryRegistry()
  return inProcessRegistry(request => api.handle(request))
}

function register(registry: Registry, subject: string, field: string, rest = {}) {
  const schema = JSON.stringify({ type: 'record', name: 'R', fields: [{ name: field, type: 'int', default: 0 }] })
  return registry('POST', `/subjects/${subject}/versions`, { schema, ...rest })
}

async function contentOf(registry: Registry) {
  const names = await listSubjects(registry, { deleted: false })
  const subjects = await Promise.all(names.map(name => readSubject(registry, name)))
  return subjects.map(({ config, versions }, i) => [names[i], config, versions.filter(({ deleted }) => !deleted)])
}

async function failuresOf(source: Registry, target: Registry, isDryRun = false): Promise<string[]> {
  const findings = await importSchemas({ source, target, isDryRun, isFull: true })
  return findings.filter(({ outcome }) => outcome === 'failed').map(({ message }) => message)
}

test('after any changes and interrupted imports, an import makes the registries equal and the next writes nothing', () => {
  const step = fc.tuple(
    fc.constantFrom('register', 'register', 'delete', 'configure', 'unconfigure', 'import'),
    fc.constantFrom('a', 'b', ':.staging:a'),
    fc.integer({ min: 1, max: 4 }),
    fc.nat(30)
  )
  return fc.assert(
    fc.property(fc.array(step, { maxLength: 30, size: 'max' }), async steps => {
      const [source, target] = [newRegistry(), newRegistry()]
      for (const [action, subject, number, requestsMax] of steps) {
        let requests = 0
        const failing: Registry = (...request) =>
          requests++ < requestsMax ? target(...request) : Promise.reject(new Error('stopped'))
        if (action === 'register') await register(source, subject, `f${number}`)
        else if (action === 'delete') await source('DELETE', `/subjects/${subject}/versions/${number}`)
        else if (action === 'configure') await source('PUT', `/config/${subject}`, { compatibility: 'FULL' })
        else if (action === 'unconfigure') await source('DELETE', `/config/${subject}`)
        else await failuresOf(source, failing).catch(() => {})
      }
      expect(await failuresOf(source, target)).toEqual([])
      expect(await contentOf(target)).toEqual(await contentOf(source))
      const readOnly: Registry = (method, path) =>
        method === 'GET' ? target(method, path) : Promise.reject(new Error(path))
      expect(await failuresOf(source, readOnly)).toEqual([])
      expect((await register(target, 'a', 'later')).status).toBe(200)
    })
  )
})

test('schemas are imported into a registry of an earlier release, which ignores the parameter import', async () => {
  const [source, target] = [newRegistry(), newRegistry()]
  await register(source, 'a', 'x')
  const earlier: Registry = (method, path, body) => target(method, path.replace('?import=true', ''), body)
  expect(await failuresOf(source, earlier)).toEqual([])
  expect(await contentOf(target)).toEqual(await contentOf(source))
})

test('references are imported first, from a registry without paging, contexts or deletion flags', async () => {
  const [source, target] = [newRegistry(), newRegistry()]
  for (const field of ['x', 'y']) await register(source, 'z', field)
  await source('DELETE', '/subjects/z/versions/1')
  await register(source, 'a', '', { schema: '["null","R"]', references: [{ name: 'R', subject: 'z', version: 2 }] })
  const older: Registry = async (method, path) => {
    const { status, json } = await source(method, path.replace(':*:', 'literal').replace(/&offset.*/, ''))
    return { status, json: JSON.parse(JSON.stringify(json, (key, value) => (key === 'deleted' ? undefined : value))) }
  }
  expect(await failuresOf(older, target)).toEqual([])
  expect(await contentOf(target)).toEqual(await contentOf(source))
  expect((await target('GET', '/schemas/ids/3')).status).toBe(200)
})

test.each([true, false])(
  "a conflict is reported, and the target's schemas and config stay (dry run: %s)",
  async isDryRun => {
    const [source, target] = [newRegistry(), newRegistry()]
    await source('PUT', '/config', { compatibility: 'NONE' })
    for (const subject of ['a', 'b', 'c']) await register(source, subject, subject)
    for (const subject of ['b', 'own']) await register(target, subject, 'own')
    expect(await failuresOf(source, target, isDryRun)).toEqual([
      expect.stringContaining('subject a: id 1 belongs to another schema'),
      expect.stringContaining('subject b: version 1 has id 2 at the source and id 1 here')
    ])
    expect(await listSubjects(target, { deleted: false })).toEqual(isDryRun ? ['b', 'own'] : ['b', 'c', 'own'])
    expect((await target('GET', '/config')).json).toEqual({ compatibilityLevel: 'BACKWARD' })
  }
)

test("a schema is not imported if its reference would resolve to the target's own schema", async () => {
  const [source, target] = [newRegistry(), newRegistry()]
  await register(source, 'z', 'x')
  await register(target, 'z', 'own')
  await register(source, 'a', '', { schema: '["null","R"]', references: [{ name: 'R', subject: 'z', version: 1 }] })
  expect(await failuresOf(source, target)).toContainEqual(expect.stringContaining('it references version 1 of z'))
  expect((await target('GET', '/schemas/ids/2')).status).toBe(404)
})
