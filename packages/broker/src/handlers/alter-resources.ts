// Changes the settings of each resource in a request, for AlterConfigs and IncrementalAlterConfigs.
import type { Clock } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import type { Commands, ConfigAlteration, Refusal } from '../controller/controller.ts'
import { invalidConfig } from './config-changes.ts'
import { invalid, type NamedResource, repeatedResources, resolveResource, resourceKey } from './config-resource.ts'
import type { RequestContext } from './handler.ts'
import { mapSequentially } from './time-slicing.ts'

/** Each command costs one fsync of the metadata log, and planning it blocks the event loop. */
const RESOURCES_PER_COMMAND = 200

export interface AlterConfigsDependencies {
  readonly clock: Clock
  readonly nodeId: number
  readonly controller: Commands
  /** Why this broker could not apply a change, which the controller cannot know. Default: it can. */
  readonly localProblem?: ((change: ConfigAlteration) => Promise<string | null>) | undefined
}

/** The response for one resource, which has the same fields in both APIs. */
export interface AlteredResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly errorCode: number
  readonly errorMessage: string | null
}

/** Alters the resources in order and independently: a rejected one does not affect the others. */
export async function alterResources<R extends NamedResource>(
  dependencies: AlterConfigsDependencies & Pick<RequestContext, 'access'>,
  { resources, validateOnly }: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  parse: (request: R) => Pick<ConfigAlteration, 'operations' | 'isReplacement'> | Refusal
): Promise<AlteredResource[]> {
  const { controller, nodeId, clock, access } = dependencies
  const resolveOptions = { image: controller.image, nodeId, access, operation: 'ALTER_CONFIGS' } as const
  const repeated = repeatedResources(resources)
  const alterBatch = async (requests: readonly R[]): Promise<AlteredResource[]> => {
    const alterations = requests.map((request): ConfigAlteration | Refusal => {
      if (repeated.has(resourceKey(request))) return invalid('the resource appears twice in the request')
      const target = resolveResource(request, resolveOptions)
      if ('errorCode' in target) return target
      const change = parse(request)
      return 'errorCode' in change ? change : { ...target, ...change, validateOnly }
    })
    for (const [at, each] of alterations.entries()) {
      if ('errorCode' in each || each.resource !== 'broker') continue
      const problem = (await dependencies.localProblem?.(each)) ?? null
      if (problem !== null) alterations[at] = invalidConfig(problem)
    }
    const valid = alterations.filter((each): each is ConfigAlteration => !('errorCode' in each))
    const altered = (await controller.alterAllConfigs(valid)).values()
    return requests.map(({ resourceType, resourceName }, i) => {
      const change = alterations[i] as (typeof alterations)[number]
      const { errorCode, errorMessage } = 'errorCode' in change ? change : (altered.next().value as Refusal)
      const isDone = errorCode === Errors.NONE.code
      return { resourceType, resourceName, errorCode, errorMessage: isDone ? null : errorMessage }
    })
  }
  return (await mapSequentially(clock, partsOf(resources), alterBatch)).flat()
}

/** Each part is one sync of the metadata, and nobody else is served while it is decided. */
function* partsOf<R>(resources: readonly R[]): Generator<readonly R[], void> {
  for (let at = 0; at < resources.length; at += RESOURCES_PER_COMMAND)
    yield resources.slice(at, at + RESOURCES_PER_COMMAND)
}
