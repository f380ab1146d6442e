import type { ComponentChildren } from 'preact';
import { useContext, useId, useState } from 'preact/hooks';
import { Directory } from '../api/directory';
import { route, setParams } from '../lib/router';
import { bestMatches } from '../lib/names';
import { Icon } from './Icon';

export function Form(props: { class?: string; onSubmit: () => void; children: ComponentChildren }) {
  const submit = (event: Event) => {
    event.preventDefault();
    props.onSubmit();
  };
  return <form class={props.class} onSubmit={submit}>{props.children}</form>;
}

interface TextFieldProps {
  label: string;
  value: string;
  onInput: (value: string) => void;
  placeholder?: string;
  required?: boolean;
  autofocus?: boolean;
  list?: string;
  class?: string;
}

export function TextField({ label, onInput, class: variant = '', ...rest }: TextFieldProps) {
  return (
    <label class={`field ${variant}`}>
      {label}
      <input type="text" autocomplete="off" autocapitalize="off" spellcheck={false} {...rest}
        onInput={(event) => onInput(event.currentTarget.value)} />
    </label>
  );
}

/** A text field that completes service names. */
export function ServiceField(props: TextFieldProps) {
  const id = useId();
  const names = useContext(Directory);
  const [focused, setFocused] = useState(false);
  return (
    <div class={`field ${props.class ?? ''}`} onFocusIn={() => setFocused(true)} onFocusOut={() => setFocused(false)}>
      <TextField {...props} class="" list={id} />
      <datalist id={id}>{focused && bestMatches(props.value, names, 20).map((name) => <option key={name} value={name} />)}</datalist>
    </div>
  );
}

interface ChoiceProps<T> {
  label: string;
  value: T;
  options: readonly (readonly [value: T, label: string])[];
  onChange: (value: T) => void;
}

export function Select<T extends string>({ label, value, options, onChange, labeled }: ChoiceProps<T> & { labeled?: boolean }) {
  const id = useId();
  const choose = (select: HTMLSelectElement) => {
    const chosen = select.value as T;
    // A choice that the owner declines causes no render, and must not stay on display.
    select.value = value;
    onChange(chosen);
  };
  return (
    <div class="field select">
      <label for={id} class={labeled ? '' : 'visually-hidden'}>{label}</label>
      <select id={id} value={value} onChange={(event) => choose(event.currentTarget)}>
        {options.map(([option, text]) => <option key={option} value={option}>{text}</option>)}
      </select>
      <Icon name="down" />
    </div>
  );
}

export function Segmented<T extends string>({ label, value, options, onChange }: ChoiceProps<T>) {
  return (
    <div class="segmented" role="group" aria-label={label}>
      {options.map(([option, text]) => (
        <button key={option} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>{text}</button>
      ))}
    </div>
  );
}

export function Checkbox(props: { checked: boolean; onChange: (checked: boolean) => void; children: ComponentChildren }) {
  return (
    <label class="checkbox">
      <input type="checkbox" checked={props.checked} onChange={(event) => props.onChange(event.currentTarget.checked)} />{props.children}
    </label>
  );
}

export const useFilter = () => route.use().params.q ?? '';

/** The page's filter, kept in the URL. */
export function Filter({ label }: { label: string }) {
  return (
    <div class="filter">
      <Icon name="search" />
      <input type="search" aria-label={label} placeholder={label} spellcheck={false} value={useFilter()}
        onInput={(event) => setParams({ q: event.currentTarget.value })} />
    </div>
  );
}
