// The types of a registry route and its dependencies.
import type { Registry } from '../registry/registry.ts'
import type { Json } from '../schema/json-text.ts'
import type { Call } from './exchange.ts'

/** Request events, for metrics. */
export interface RegistryProbe {
  schemaRegistered(): void
  compatibilityChecked(level: string, isCompatible: boolean): void
  schemaLookedUp(isFound: boolean): void
}

export interface RouteContext {
  readonly registry: Registry
  readonly probe: RegistryProbe
  readonly clusterId: () => string
  readonly version: string
}

/** `plain` is sent verbatim; null means no body. */
export type ResponseBody = Json | { readonly plain: string }

export interface RegistryRoute {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** `:name` stands for one segment. */
  readonly path: string
  readonly handle: (call: Call) => Promise<ResponseBody>
}
