// Handles the APIs of mirrors: checks the ACLs and the metadata version, and loads the mirror's code.
import { CLUSTER_NAME } from '@streambus/admin/acl'
import {
  type ApiSchema,
  alterMirrorApi,
  controlMirrorApi,
  describeMirrorsApi,
  type Input,
  moveMirrorGroupApi,
  promoteMirrorApi,
  reverseMirrorApi
} from '@streambus/protocol'
import type { Mirrors } from '../mirror/mirrors.ts'
import { MIRROR_VERSION, metadataLevelOf } from '../rpc/table.ts'
import { type ErrorFields, errorFields, standardError } from './errors.ts'
import { type AnyHandler, type Handler, handler } from './handler.ts'
import { withInventory } from './mirror-inventory.ts'
import type { Services } from './services.ts'

export function mirrorHandlers({ image, mirrors: loader }: Services<'image' | 'mirrors'>): AnyHandler[] {
  const mirrorHandler = <Req, Res>(
    api: ApiSchema<Req, Res>,
    operation: 'ALTER' | 'DESCRIBE',
    handle: (mirrors: Mirrors, request: Req) => Promise<NoInfer<Input<Res>>>,
    reject: (error: ErrorFields) => NoInfer<Input<Res>>
  ): Handler<Req, Res> =>
    handler(api, async (request, { access }) => {
      if (!access.isAllowed(operation, 'CLUSTER', CLUSTER_NAME))
        return reject(standardError('CLUSTER_AUTHORIZATION_FAILED'))
      if (image.protocolVersion >= MIRROR_VERSION) return handle(await loader.load(), request)
      return reject(
        errorFields('UNSUPPORTED_VERSION', `mirrors need metadata.version ${metadataLevelOf(MIRROR_VERSION)}`)
      )
    })
  return [
    mirrorHandler(
      alterMirrorApi,
      'ALTER',
      (mirrors, request) => mirrors.links.alter(request),
      error => ({ ...error, findings: [] })
    ),
    mirrorHandler(
      controlMirrorApi,
      'ALTER',
      (mirrors, request) => mirrors.links.control(request),
      error => error
    ),
    withInventory(
      image,
      mirrorHandler(
        describeMirrorsApi,
        'DESCRIBE',
        (mirrors, request) => mirrors.status.describe(request),
        error => ({ ...error, mirrors: [], inventory: null })
      )
    ),
    mirrorHandler(
      promoteMirrorApi,
      'ALTER',
      (mirrors, request) => mirrors.promoter.promote(request),
      error => ({ ...error, blockers: [], topics: [] })
    ),
    mirrorHandler(
      moveMirrorGroupApi,
      'ALTER',
      (mirrors, request) => mirrors.groups.move(request),
      error => error
    ),
    mirrorHandler(
      reverseMirrorApi,
      'ALTER',
      (mirrors, request) => mirrors.reverser.reverse(request),
      error => ({ ...error, topics: [], changes: [] })
    )
  ]
}
