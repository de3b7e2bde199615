/** A labelled form field. */
import type { ComponentChildren } from 'preact';

interface FieldProps {
  readonly label: string;
  readonly hint?: string;
  readonly wide?: boolean;
  readonly children: ComponentChildren;
}

export function Field({ label, hint, wide = false, children }: FieldProps) {
  return (
    <label class={wide ? 'field wide' : 'field'}>
      <span>{label}</span>
      {children}
      {hint !== undefined && <small class="soft">{hint}</small>}
    </label>
  );
}

/** Returns an event handler that passes the input's current value to `setValue`. */
export function withValue(setValue: (text: string) => void): (event: Parameters<typeof textOf>[0]) => void {
  return (event) => {
    setValue(textOf(event));
  };
}

/** Returns the current value of the input or select element that handles an event. */
export function textOf({ currentTarget }: { readonly currentTarget: { readonly value: string } }): string {
  return currentTarget.value;
}
