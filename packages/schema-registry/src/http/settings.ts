// The `/config` and `/mode` routes, for the registry, a context or a subject.
import { errors } from '../errors.ts'
import { updateMode } from '../registry/delete.ts'
import {
  deleteConfig,
  deleteMode,
  effectiveConfig,
  effectiveMode,
  ownConfig,
  ownMode,
  parseMode,
  updateConfig
} from '../registry/settings.ts'
import type { Json, JsonObject } from '../schema/json-text.ts'
import { isValidSubject, normalizeSubject } from '../subject-name.ts'
import type { RegistryRoute, RouteContext, RouteRequest } from './exchange.ts'
import { CONFIG_BODY } from './input.ts'

export function settingsRoutes({ registry }: RouteContext): readonly RegistryRoute[] {
  const withSubjectVariants = (path: string, routes: Omit<RegistryRoute, 'path'>[]): RegistryRoute[] =>
    routes.flatMap(route => [
      { ...route, path },
      { ...route, path: `${path}/:subject` }
    ])
  const getConfig = async (call: RouteRequest): Promise<Json> => {
    const state = await registry.state()
    const subject = scopeOf(call)
    const config = call.flag('defaultToGlobal') ? effectiveConfig(state, subject) : ownConfig(state, subject)
    if (config === undefined) throw errors.noConfig(subject ?? '')
    return config
  }
  const getMode = async (call: RouteRequest): Promise<Json> => {
    const state = await registry.state()
    const subject = scopeOf(call)
    const mode = call.flag('defaultToGlobal') ? effectiveMode(state, subject) : ownMode(state, subject)
    if (mode === undefined) throw errors.noMode(subject ?? '')
    return { mode }
  }
  const putMode = async (call: RouteRequest): Promise<Json> => {
    const body = call.body()
    const change = { mode: parseMode(body['mode']), isForced: call.flag('force') }
    await registry.write(state => updateMode(state, checkedScopeOf(call), change))
    return body
  }
  const removeMode = async (call: RouteRequest): Promise<Json> => {
    const mode = await registry.write(state => deleteMode(state, scopeOf(call), call.flag('recursive')))
    return mode === null ? {} : { mode }
  }
  return [
    ...withSubjectVariants('/config', [
      { method: 'GET', handle: getConfig },
      {
        method: 'PUT',
        body: CONFIG_BODY,
        handle: call => registry.write(state => updateConfig(state, checkedScopeOf(call), configUpdate(call.body())))
      },
      { method: 'DELETE', handle: call => registry.write(state => deleteConfig(state, scopeOf(call))) }
    ]),
    ...withSubjectVariants('/mode', [
      { method: 'GET', handle: getMode },
      { method: 'PUT', parameters: ['force'], body: { mode: 'any' }, handle: putMode },
      { method: 'DELETE', parameters: ['recursive'], handle: removeMode }
    ])
  ]
}

/** Clients send a response again, which has the level under another name. A changed level is in `compatibility`. */
function configUpdate({ compatibilityLevel = null, ...update }: JsonObject): JsonObject {
  return compatibilityLevel === null
    ? update
    : { ...update, compatibility: update['compatibility'] ?? compatibilityLevel }
}

/** The subject or context in the request path; null for the whole default context. */
function scopeOf(call: RouteRequest): string | null {
  const subject = normalizeSubject(call.param(0))
  return subject === '' ? null : subject
}

function checkedScopeOf(call: RouteRequest): string | null {
  if (!isValidSubject(call.param(0), true)) throw errors.invalidSubject(call.param(0))
  return scopeOf(call)
}
