// Adds the restrictions of tiered storage to the controller's validation of topic configs.
import { validateTopicConfigs } from '../config/topic.ts'
import { apiError } from '../controller/command-queue.ts'
import type { ControllerOptions } from '../controller/controller.ts'
import type { TieringPolicy } from './tiering-policy.ts'

export function configRules(
  options: Pick<ControllerOptions, 'configChanges'>,
  tiering: TieringPolicy
): Pick<ControllerOptions, 'configProblem' | 'configChanges'> {
  return {
    configProblem: (configs, topic) =>
      validateTopicConfigs(configs)[0]?.message ?? tiering.topicProblem(topic, configs),
    configChanges(alteration, currentValues) {
      const changes = options.configChanges(alteration, currentValues)
      const problem = 'errorCode' in changes ? null : tiering.alterationProblem(alteration, changes)
      return problem === null ? changes : apiError('INVALID_CONFIG', problem)
    }
  }
}
