// Changes the settings of each resource in a request, for AlterConfigs and IncrementalAlterConfigs.
import type { Clock } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import type { Commands, ConfigAlteration, Refusal } from '../controller/controller.ts'
import { invalidConfig } from './config-changes.ts'
import { invalid, type NamedResource, repeatedResources, resolveResource, resourceKey } from './config-resource.ts'
import type { RequestContext } from './handler.ts'
import { oneByOne } from './one-by-one.ts'

const RESOURCES_PER_COMMAND = 200

export interface AlterConfigsDependencies {
  readonly clock: Clock
  readonly nodeId: number
  readonly controller: Commands
  /** Why this broker could not apply a change, which the controller cannot know. Default: it can. */
  readonly localProblem?: ((change: ConfigAlteration) => Promise<string | null>) | undefined
}

/** An answer to one resource, in the shape both requests share. */
export interface AlteredResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly errorCode: number
  readonly errorMessage: string | null
}

/**
 * Changes every resource by its own, in order; one that is refused leaves the others alone. `read` says what a request
 * asks for.
 */
export async function alterResources<R extends NamedResource>(
  dependencies: AlterConfigsDependencies & Pick<RequestContext, 'access'>,
  { resources, validateOnly }: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  read: (request: R) => Pick<ConfigAlteration, 'operations' | 'isReplacement'> | Refusal
): Promise<AlteredResource[]> {
  const { controller, nodeId, clock, access } = dependencies
  const resolving = { image: controller.image, nodeId, access, operation: 'ALTER_CONFIGS' } as const
  const repeated = repeatedResources(resources)
  const some = async (requests: readonly R[]): Promise<AlteredResource[]> => {
    const alterations = requests.map((request): ConfigAlteration | Refusal => {
      if (repeated.has(resourceKey(request))) return invalid('the resource appears twice in the request')
      const target = resolveResource(request, resolving)
      if ('errorCode' in target) return target
      const asked = read(request)
      return 'errorCode' in asked ? asked : { ...target, ...asked, validateOnly }
    })
    for (const [at, each] of alterations.entries()) {
      if ('errorCode' in each || each.resource !== 'broker') continue
      const problem = (await dependencies.localProblem?.(each)) ?? null
      if (problem !== null) alterations[at] = invalidConfig(problem)
    }
    const possible = alterations.filter((each): each is ConfigAlteration => !('errorCode' in each))
    const altered = (await controller.alterAllConfigs(possible)).values()
    return requests.map(({ resourceType, resourceName }, i) => {
      const asked = alterations[i] as (typeof alterations)[number]
      const { errorCode, errorMessage } = 'errorCode' in asked ? asked : (altered.next().value as Refusal)
      const isDone = errorCode === Errors.NONE.code
      return { resourceType, resourceName, errorCode, errorMessage: isDone ? null : errorMessage }
    })
  }
  return (await oneByOne(clock, partsOf(resources), some)).flat()
}

/** Each part is one sync of the metadata, and nobody else is served while it is decided. */
function* partsOf<R>(resources: readonly R[]): Generator<readonly R[], void> {
  for (let at = 0; at < resources.length; at += RESOURCES_PER_COMMAND)
    yield resources.slice(at, at + RESOURCES_PER_COMMAND)
}
