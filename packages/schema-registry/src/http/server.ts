// `/`, `/contexts` and `/v1/metadata`: the registry itself.
import { errors } from '../errors.ts'
import { deleteContext } from '../registry/delete.ts'
import { contextNamed } from '../subject-name.ts'
import type { RegistryRoute, RouteContext } from './routes.ts'

export function serverRoutes({ registry, clusterId, version }: RouteContext): readonly RegistryRoute[] {
  return [
    { method: 'GET', path: '/', handle: async () => ({}) },
    { method: 'POST', path: '/', handle: async () => ({}) },
    {
      method: 'GET',
      path: '/contexts',
      handle: async call => {
        const { contexts } = await registry.state()
        const prefix = call.query.get('contextPrefix') ?? ''
        return call.page(contexts.filter(context => context.startsWith(prefix)))
      }
    },
    {
      method: 'DELETE',
      path: '/contexts/:context',
      handle: async call => {
        const context = contextNamed(call.param(0))
        if (context === null) throw errors.invalidSubject(call.param(0))
        return registry.write(state => deleteContext(state, context))
      }
    },
    {
      method: 'GET',
      path: '/v1/metadata/id',
      handle: async () => {
        const clusters = { 'kafka-cluster': clusterId(), 'schema-registry-cluster': 'schema-registry' }
        return { id: '', scope: { path: [], clusters } }
      }
    },
    { method: 'GET', path: '/v1/metadata/version', handle: async () => ({ version, commitId: '' }) }
  ]
}
