import type { CheckFinding } from './mesh.generated';

export type Outcome = CheckFinding['Status'];
