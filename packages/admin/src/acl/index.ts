export { Authorizer, type Decision, type Subject } from './authorizer.ts'
export { ANY_ACL_FILTER, aclsOf, creationOf, exactFilterOf } from './encoding.ts'
export { matchesResourceName, ruleFilter } from './filter.ts'
export { lower, principalOf, resourceText, ruleText, verdictText } from './format.ts'
export { type AclRule, ruleKey, ruleProblem } from './rule.ts'
export { RuleSet } from './rule-set.ts'
export {
  ANY_CODE,
  CLUSTER_NAME,
  OPERATION_CODES,
  type Operation,
  PATTERN_CODES,
  PERMISSION_CODES,
  RESOURCE_CODES,
  type ResourceType,
  UNLISTED_HOST,
  WILDCARD,
  wordOf
} from './terms.ts'
