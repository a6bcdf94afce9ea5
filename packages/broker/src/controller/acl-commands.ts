// Creates and deletes ACLs, with one controller command per request.

import { type AclRule, ruleKey, ruleProblem } from '@streambus/admin/acl'
import { apiError, NO_ERROR } from './command-queue.ts'
import type { ApiError, Commands } from './controller.ts'

export interface DeletedAcls extends ApiError {
  readonly rules: readonly AclRule[]
}

/** One result per ACL, in order. An existing ACL counts as created. */
export function createAcls(controller: Commands, rules: readonly (AclRule | ApiError)[]): Promise<ApiError[]> {
  return controller.execute(
    'alter_acls',
    () => {
      const { acls } = controller.image
      const newAcls = new Map<string, AclRule>()
      const results = rules.map((rule): ApiError => {
        if ('errorCode' in rule) return rule
        const problem = ruleProblem(rule)
        if (problem !== null) return apiError('INVALID_REQUEST', problem)
        if (!acls.has(rule)) newAcls.set(ruleKey(rule), rule)
        return NO_ERROR
      })
      return { records: Array.from(newAcls.values(), rule => ({ type: 'acl', rule })), respond: () => results }
    },
    rejection => rules.map(() => rejection)
  )
}

/** The ACLs that each filter has deleted. An ACL that matches several filters is in all their results. */
export function deleteAcls(
  controller: Commands,
  filters: readonly (((rule: AclRule) => boolean) | ApiError)[]
): Promise<DeletedAcls[]> {
  return controller.execute(
    'alter_acls',
    () => {
      const allAcls = [...controller.image.acls.all()]
      const results = filters.map((filter): DeletedAcls => {
        return typeof filter === 'function' ? { ...NO_ERROR, rules: allAcls.filter(filter) } : { ...filter, rules: [] }
      })
      const removedAcls = new Set(results.flatMap(({ rules }) => rules))
      return { records: Array.from(removedAcls, rule => ({ type: 'acl-removed', rule })), respond: () => results }
    },
    rejection => filters.map(() => ({ ...rejection, rules: [] }))
  )
}
