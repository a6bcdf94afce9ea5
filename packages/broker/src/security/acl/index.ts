/** The ACL API that can be imported without loading the broker. */
export { Authorizer, type Decision } from './authorizer.ts'
export { type AclRule, ruleKey, ruleProblem } from './rule.ts'
export { ANY_ACL_FILTER, aclsOf, creationOf, exactFilterOf } from './rule-requests.ts'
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
  WILDCARD,
  wordOf
} from './terms.ts'
export { lower, principalOf, resourceText, ruleText, verdictText } from './words.ts'
