// Where the testkit injects faults. Only code that constructs a Broker can pass hooks; no setting or request can.
import type { Disk } from '@streambus/base'
import type { Sockets } from '@streambus/raft/network'
import type { Answer, AnyHandler, RequestContext } from '../../handlers/handler.ts'
import { HandlerRegistry } from '../../handlers/registry.ts'
import type { PipelineContext } from '../../net/pipeline/context.ts'

export type HookContext = RequestContext & Pick<PipelineContext, 'exchange' | 'throttledMs'>

export interface HookedHandler {
  readonly api: AnyHandler['api']
  handle(request: object, context: HookContext): Answer<object> | Promise<Answer<object>>
}

export interface TestHooks {
  /** Returns the function that is called instead of the handler. */
  handler(handler: HookedHandler): HookedHandler['handle']
  disk(disk: Disk): Disk
  /** Wraps the inter-broker transport. */
  sockets(sockets: Sockets): Sockets
  /** Shutdown has begun. */
  stopping(): void
}

export function hookedRegistry(registry: HandlerRegistry, hooks: TestHooks | undefined): HandlerRegistry {
  if (hooks === undefined) return registry
  const handlers = registry.apis().flatMap(({ key }) => registry.find(key) ?? [])
  const hooked = (handler: AnyHandler): AnyHandler => ({ ...handler, handle: hooks.handler(handler) })
  return new HandlerRegistry(handlers.map(hooked))
}
