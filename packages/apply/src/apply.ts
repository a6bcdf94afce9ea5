// Compares a resource file (topics, ACLs and so on, in YAML) with a cluster, then validates and applies the changes.
import { readTopics } from '@streambus/admin'
import { isAuthorized } from '@streambus/admin/acl'
import { describeClusterApi } from '@streambus/protocol'
import { planAcls } from './plan/acls.ts'
import { planBrokerConfig, planGroups } from './plan/configs.ts'
import { Plan, type PlanOptions } from './plan/plan.ts'
import { planQuotas } from './plan/quotas.ts'
import { planSchemas } from './plan/schemas.ts'
import { planTopicDeletions, planTopics } from './plan/topics.ts'
import { planUsers } from './plan/users.ts'
import { type Spec, SpecError } from './spec.ts'
import type { Target } from './target.ts'

/** Computes and validates the changes without applying them. */
export async function planChanges(spec: Spec, target: Target, options: PlanOptions = {}): Promise<Plan> {
  const { file, topics, groups, brokerConfig, schemas, quotas, users, acls } = spec
  const plan = new Plan(target, options)
  if (options.prune === true && spec.incompleteAt !== undefined) {
    const message = 'cannot prune with a partial export; complete the file and remove its INCOMPLETE comments'
    plan.errors.push({ at: spec.incompleteAt, message })
    return plan
  }
  if (brokerConfig !== undefined) await planBrokerConfig(plan, brokerConfig, spec)
  const brokerSteps = plan.steps.splice(0)
  if (topics !== undefined) {
    const existingTopics = await readTopics(target)
    const declaredNames = new Set(topics.map(({ name }) => name))
    await planTopics(plan, topics, existingTopics)
    await planTopicDeletions(
      plan,
      [...existingTopics.values()].filter(({ name }) => !declaredNames.has(name)),
      file
    )
  }
  // Change broker configs after topics. Otherwise a lower default retention could delete a topic's records before its
  // own override is set.
  plan.steps.push(...brokerSteps)
  // Change group configs after broker and topic configs, because they are validated against the broker's limits and the
  // config of their dead-letter topic.
  if (groups !== undefined) await planGroups(plan, groups, file)
  if (schemas !== undefined) await planSchemas(plan, schemas, target.registry)
  // Quotas, users and ACLs come last, because they can throttle the caller or revoke its access.
  if (quotas !== undefined) await planQuotas(plan, quotas, file)
  const validatedCount = plan.steps.length
  if (users !== undefined) await planUsers(plan, users, file)
  if (acls !== undefined) await planAcls(plan, acls, file)
  if (plan.steps.length > validatedCount && !(await mayAlterCluster(target))) {
    plan.errors.push({ at: file, message: 'not authorized to change users or ACLs, which needs ALTER on the cluster' })
  }
  return plan
}

/** Checks the permission in advance, because the requests for users and ACLs have no `validateOnly` flag. */
async function mayAlterCluster(target: Target): Promise<boolean> {
  const request = { includeClusterAuthorizedOperations: true, includeFencedBrokers: false }
  return isAuthorized((await target.send(describeClusterApi, request)).clusterAuthorizedOperations, 'ALTER')
}

/** Executes the plan, or throws SpecError first if it has errors. The caller must check `plan.conflicts`. */
export async function applyPlan(plan: Plan, onProgress?: (done: number, total: number) => void): Promise<void> {
  if (plan.errors.length > 0) throw new SpecError(plan.errors)
  const total = plan.changes.length
  let done = 0
  for (const step of plan.steps) {
    try {
      await step.run()
    } catch (error) {
      ;(error as Error).message += `; at least ${done} of ${total} changes were applied: apply again to continue`
      throw error
    }
    done += step.changes.length
    if (step.changes.length > 0) onProgress?.(done, total)
  }
}
