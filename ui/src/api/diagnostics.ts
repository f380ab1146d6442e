export type Outcome = 'ok' | 'warning' | 'error' | 'skipped';

export interface Finding {
  Status: Outcome;
  Subject: string;
  Message: string;
  Details: string[];
  Fix: string;
}

export interface CheckReport {
  Checks: { Category: string; ID: string; Description: string; Status: Outcome; Findings: Finding[]; OmittedFindings: number }[];
}

export interface Explanation {
  Source: string;
  Destination: string;
  Success: boolean;
  FailedStep: string | null;
  Steps: { Name: string; Status: Outcome; Message: string; Details: string[]; Fix: string }[];
}
