// Compatibility, modes and the other settings of subjects, contexts and the whole registry.
import { errors, RegistryError } from '../errors.ts'
import { metadataOf, ruleSetOf } from '../log/contract.ts'
import { MODES, type Mode, type WritePlan } from '../log/records.ts'
import { COMPATIBILITY_LEVELS, type CompatibilityLevel, type CompatibilityRules } from '../schema/compatibility.ts'
import { type Json, type JsonObject, member } from '../schema/json-text.ts'
import { type RegistryState, scopesOf } from '../state.ts'
import { contextOf, contextPrefix, GLOBAL_CONTEXT, parseSubject } from '../subject-name.ts'

const DEFAULT_LEVEL: CompatibilityLevel = 'BACKWARD'
/** The settings that are stored, in their stored order. Other keys are dropped. */
const CONFIG_KEYS = [
  'alias',
  'normalize',
  'validateNewSchemas',
  'compatibilityLevel',
  'compatibilityPolicy',
  'compatibilityGroup',
  'defaultMetadata',
  'overrideMetadata',
  'defaultRuleSet',
  'overrideRuleSet'
] as const

const UNSUPPORTED_SETTINGS = ['validateFields', 'validateRules']

/** The effective config of a subject. Each setting comes from the subject, else its context, else the global config. */
export function effectiveConfig(state: RegistryState, subject: string | null): JsonObject {
  const configs = scopesOf(subject).map(scope => state.config(scope) ?? {})
  const entries = CONFIG_KEYS.flatMap(key => {
    // An alias is not inherited.
    const value = (key === 'alias' ? configs.slice(0, 1) : configs).map(config => member(config, key)).find(isSet)
    return value === undefined ? [] : [[key, value] as const]
  })
  return { compatibilityLevel: DEFAULT_LEVEL, ...Object.fromEntries(entries) }
}

function isSet(value: Json | undefined): boolean {
  return value !== undefined && value !== null
}

/** The subject's own config; undefined if it has none. The global config always has a compatibility level. */
export function ownConfig(state: RegistryState, subject: string | null): JsonObject | undefined {
  const config = state.config(subject)
  const isGlobal = subject === null || subject === contextPrefix(GLOBAL_CONTEXT)
  if (config === undefined && !isGlobal) return undefined
  return { compatibilityLevel: DEFAULT_LEVEL, ...config }
}

export function rulesFor(state: RegistryState, subject: string): CompatibilityRules {
  const { compatibilityLevel, compatibilityPolicy } = effectiveConfig(state, subject)
  return {
    level: compatibilityLevel as CompatibilityLevel,
    policy: compatibilityPolicy === 'LENIENT' ? 'LENIENT' : 'STRICT'
  }
}

/** A null field unsets the setting; an absent field leaves it unchanged. */
export function updateConfig(state: RegistryState, subject: string | null, update: JsonObject): WritePlan<JsonObject> {
  rejectIfReadOnly(state, subject)
  const unsupportedKey = UNSUPPORTED_SETTINGS.find(key => update[key] === true)
  if (unsupportedKey !== undefined) throw new RegistryError(422, `${unsupportedKey} is not supported`)
  const newConfig = { ...state.config(subject) } as Record<string, Json>
  for (const key of CONFIG_KEYS) {
    const value = member(update, key === 'compatibilityLevel' ? 'compatibility' : key)
    if (value !== undefined) newConfig[key] = checkedSetting(key, value)
  }
  const value = Object.fromEntries(
    CONFIG_KEYS.filter(key => isSet(newConfig[key])).map(key => [key, newConfig[key] as Json])
  )
  const { compatibilityLevel, ...otherSettings } = value
  const result = {
    ...otherSettings,
    ...(compatibilityLevel === undefined ? {} : { compatibility: compatibilityLevel })
  }
  return { records: [{ kind: 'config', subject, value }], result }
}

function checkedSetting(key: (typeof CONFIG_KEYS)[number], value: Json): Json {
  if (value === null) return null
  switch (key) {
    case 'compatibilityLevel': {
      const level = COMPATIBILITY_LEVELS.find(name => typeof value === 'string' && name === value.toUpperCase())
      if (level === undefined) throw errors.invalidLevel()
      return level
    }
    case 'compatibilityPolicy': {
      const policy = typeof value === 'string' ? value.toUpperCase() : ''
      if (policy !== 'STRICT' && policy !== 'LENIENT') throw errors.invalidLevel()
      return policy
    }
    case 'defaultMetadata':
    case 'overrideMetadata':
      return metadataOf(value)
    case 'defaultRuleSet':
    case 'overrideRuleSet':
      return ruleSetOf(value)
    case 'normalize':
      return value === true
    case 'validateNewSchemas':
      if (typeof value !== 'boolean') throw new RegistryError(422, `${key} must be true or false`)
      return value
    case 'alias':
    case 'compatibilityGroup':
      return typeof value === 'string' ? value : null
  }
}

export function deleteConfig(state: RegistryState, subject: string | null): WritePlan<JsonObject> {
  const oldConfig = ownConfig(state, subject)
  if (oldConfig === undefined) throw errors.subjectNotFound(subject ?? '')
  rejectIfReadOnly(state, subject)
  return { records: [{ kind: 'config', subject, value: null }], result: oldConfig }
}

/** The mode of the narrowest scope that has one, unless a wider scope or `PUT /mode` has set READONLY_OVERRIDE. */
export function effectiveMode(state: RegistryState, subject: string | null): Mode {
  const modes = scopesOf(subject).flatMap(scope => state.mode(scope) ?? [])
  const isOverridden = [...modes, state.mode(null)].includes('READONLY_OVERRIDE')
  return isOverridden ? 'READONLY_OVERRIDE' : (modes[0] ?? 'READWRITE')
}

export function ownMode(state: RegistryState, subject: string | null): Mode | undefined {
  const isGlobal = subject === null || subject === contextPrefix(GLOBAL_CONTEXT)
  return state.mode(subject) ?? (isGlobal ? 'READWRITE' : undefined)
}

export function parseMode(value: Json | undefined): Mode | null {
  if (value === undefined || value === null) return null
  const mode = MODES.find(name => typeof value === 'string' && name === value.toUpperCase())
  // FORWARD passes registrations to another registry, which is not supported.
  if (mode === undefined || mode === 'FORWARD') throw errors.invalidMode()
  return mode
}

export function deleteMode(state: RegistryState, subject: string | null, isRecursive: boolean): WritePlan<Mode | null> {
  const oldMode = ownMode(state, subject)
  if (oldMode === undefined && !isRecursive) throw errors.subjectNotFound(subject ?? '')
  const isContext = parseSubject(subject ?? '').subject === ''
  const nestedScopes = state.scopesWithMode.filter(
    name => name !== subject && contextOf(name) === contextOf(subject ?? '')
  )
  const scopes = [subject, ...(isRecursive && isContext ? nestedScopes : [])]
  return { records: scopes.map(scope => ({ kind: 'mode', subject: scope, value: null })), result: oldMode ?? null }
}

function rejectIfReadOnly(state: RegistryState, subject: string | null): void {
  if (effectiveMode(state, subject).startsWith('READONLY')) throw readOnlyError(subject)
}

export function readOnlyError(subject: string | null): RegistryError {
  return errors.notPermitted(
    `${subject === null ? 'the registry' : `'${subject}'`} is read-only; change the mode with PUT /mode`
  )
}
