// Changes the settings of each resource in a request, for AlterConfigs and IncrementalAlterConfigs.
import type { ApiError, ConfigAlteration } from '../controller/controller.ts'
import { type NamedResource, repeatedResources, resolveResource, resourceKey } from './config-resource.ts'
import { type ErrorFields, invalidConfig, invalidRequestError, resultFields } from './errors.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { batchesOf, mapSequentially } from './time-slicing.ts'

/**
 * The most resources per controller command. Each command costs one fsync of the metadata log, but a large one blocks
 * the event loop while its changes are computed.
 */
const RESOURCES_PER_COMMAND = 200

export type AlterConfigsServices = Services<'clock' | 'nodeId' | 'controller' | 'localProblem'>

/** The response for one resource, which has the same fields in both APIs. */
type AlteredResource = NamedResource & ErrorFields

/** Alters the resources in order and independently: a rejected one does not affect the others. */
export async function alterResources<R extends NamedResource>(
  services: AlterConfigsServices,
  access: RequestContext['access'],
  { resources, validateOnly }: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  parse: (request: R) => Pick<ConfigAlteration, 'operations' | 'isReplacement'> | ApiError
): Promise<AlteredResource[]> {
  const { controller, nodeId, clock } = services
  const resolveOptions = { image: controller.image, nodeId, access, operation: 'ALTER_CONFIGS' } as const
  const duplicateKeys = repeatedResources(resources)
  const alterBatch = async (requests: readonly R[]): Promise<AlteredResource[]> => {
    const alterations = requests.map((request): ConfigAlteration | ApiError => {
      if (duplicateKeys.has(resourceKey(request)))
        return invalidRequestError('the resource appears twice in the request')
      const target = resolveResource(request, resolveOptions)
      if ('errorCode' in target) return target
      const change = parse(request)
      return 'errorCode' in change ? change : { ...target, ...change, validateOnly }
    })
    for (const [index, alteration] of alterations.entries()) {
      if ('errorCode' in alteration || alteration.resource !== 'broker') continue
      const problem = await services.localProblem(alteration)
      if (problem !== null) alterations[index] = invalidConfig(problem)
    }
    const validAlterations = alterations.filter(
      (alteration): alteration is ConfigAlteration => !('errorCode' in alteration)
    )
    const results = (await controller.alterAllConfigs(validAlterations)).values()
    return requests.map(({ resourceType, resourceName }, i) => {
      const change = alterations[i] as (typeof alterations)[number]
      const result = 'errorCode' in change ? change : (results.next().value as ApiError)
      return { resourceType, resourceName, ...resultFields(result) }
    })
  }
  return (await mapSequentially(clock, batchesOf(resources, RESOURCES_PER_COMMAND), alterBatch)).flat()
}
