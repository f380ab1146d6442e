using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Filtering;

/// <summary>
/// Consul's filter language, compiled to a predicate over the JSON shape of an item: comparisons joined by <c>and</c>, <c>or</c>, <c>not</c>
/// (not binds tightest, then and) and parentheses.
/// </summary>
public sealed class FilterParser
{
    /// <summary>Deeper than any hand-written filter needs.</summary>
    private const int MaxDepth = 32;

    /// <summary>As much as a request line can carry.</summary>
    private const int MaxLength = 8192;

    /// <summary>For all items together; in the order of a second of CPU time.</summary>
    private const long MaxSteps = 100_000_000;
    private const int StepsPerComparison = 16;

    private readonly List<FilterToken> _tokens;
    private readonly FilterSchema? _schema;
    private readonly RegexBudget? _budget;
    private readonly List<string> _patterns = [];
    private readonly List<string[]> _fields = [];
    private long _steps = MaxSteps;
    private int _at;
    private int _depth;

    private FilterParser(string text, FilterSchema? schema, RegexBudget? budget) =>
        (_tokens, _schema, _budget) = (FilterLexer.Tokenize(text), schema, budget);

    private FilterToken Now => _tokens[_at];

    /// <param name="schema">The valid selectors; null accepts any.</param>
    /// <param name="budget">
    /// Given for a request's expression, which is then limited in size and in the work of evaluating it: the predicate is for one thread,
    /// and throws <see cref="FormatException"/> when that is used up. Null for a stored expression.
    /// </param>
    /// <exception cref="FormatException">With the reason.</exception>
    public static Func<JsonElement, bool> Parse(string text, FilterSchema? schema = null, RegexBudget? budget = null)
    {
        if (budget is not null && text.Length > MaxLength)
            throw new FormatException($"the expression is longer than {MaxLength} characters");
        var parser = new FilterParser(text, schema, budget);
        var filter = parser.Or();
        return parser.Now.Kind == 'e' ? filter : throw new FormatException("unexpected text after the end of the expression");
    }

    /// <summary>The regular expressions of an expression; none if it is invalid.</summary>
    public static IReadOnlyList<string> PatternsIn(string text) => AfterParsing(text)?._patterns ?? [];

    /// <summary>
    /// The paths of the fields that an expression reads; none if it is invalid. <c>"x" in a</c> gives both <c>a</c> and <c>a.x</c>, because
    /// it reads the second if <c>a</c> is a map.
    /// </summary>
    public static IReadOnlyList<string[]> FieldsIn(string text) => AfterParsing(text)?._fields ?? [];

    private static FilterParser? AfterParsing(string text)
    {
        try
        {
            var parser = new FilterParser(text, schema: null, budget: null);
            parser.Or();
            return parser;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private Func<JsonElement, bool> Or() => Chain("or", And, decisive: true);

    private Func<JsonElement, bool> And() => Chain("and", Not, decisive: false);

    /// <summary>A loop, not nested calls, so that a long chain cannot overflow the stack.</summary>
    private Func<JsonElement, bool> Chain(string word, Func<Func<JsonElement, bool>> operand, bool decisive)
    {
        List<Func<JsonElement, bool>> operands = [operand()];
        while (Take(word))
            operands.Add(operand());
        return operands is [var only] ? only : item =>
        {
            foreach (var test in operands)
            {
                if (test(item) == decisive)
                    return decisive;
            }

            return !decisive;
        };
    }

    private Func<JsonElement, bool> Not()
    {
        if (++_depth > MaxDepth)
            throw new FormatException($"more than {MaxDepth} levels of nesting");
        try
        {
            if (Take("not"))
            {
                var inner = Not();
                return item => !inner(item);
            }

            return Now.Kind == '(' ? Group() : Metered(Comparison());
        }
        finally
        {
            _depth--;
        }
    }

    private Func<JsonElement, bool> Group()
    {
        _at++;
        var inner = Or();
        if (Now.Kind != ')')
            throw new FormatException("missing closing \")\"");
        _at++;
        return inner;
    }

    private Func<JsonElement, bool> Comparison()
    {
        var left = Operand();
        if (Now.Kind is '=' or '!')
        {
            var differs = Now.Kind == '!';
            _at++;
            var (selector, text) = (Selector(left, differs ? "Not Equal" : "Equal"), Operand().Text);
            return selector.Any(value => FilterOperators.Equal(value, text) != differs, withoutKey: differs);
        }

        if (Take("is"))
        {
            var negated = Take("not");
            if (!Take("empty"))
                throw new FormatException("expected \"empty\" or \"not empty\" after \"is\"");
            return Selector(left, negated ? "Is Not Empty" : "Is Empty")
                .Any(value => FilterOperators.IsEmpty(value) != negated, withoutKey: !negated);
        }

        var not = Take("not");
        if (Take("in"))
            return Contains(Operand(), left.Text, not);
        if (Take("contains"))
            return Contains(left, Operand().Text, not);
        if (Take("matches"))
        {
            // In Consul a missing key matches every pattern, which would put instances without a version into every subset.
            var (selector, isMatch) = (Selector(left, not ? "Not Matches" : "Matches"), Matcher(Operand().Text));
            return selector.Any(value => (FilterOperators.Text(value) is { } text && isMatch(text)) != not, withoutKey: not);
        }

        throw new FormatException("expected an operator: ==, !=, is empty, in, contains or matches");
    }

    private Func<JsonElement, bool> Contains(FilterToken container, string text, bool negated)
    {
        var selector = Selector(container, negated ? "Not In" : "In");
        _fields.Add([.. container.Steps, text]);
        return selector.Any(value => FilterOperators.Contains(value, text) != negated, withoutKey: negated);
    }

    private Func<JsonElement, bool> Metered(Func<JsonElement, bool> comparison) => _budget is null ? comparison : item =>
    {
        try
        {
            return (_steps -= StepsPerComparison) >= 0 ? comparison(item) : throw TooExpensive();
        }
        catch (RegexMatchTimeoutException)
        {
            throw TooExpensive();
        }

        static FormatException TooExpensive() => new($"evaluating the expression takes more than {MaxSteps} steps; simplify it");
    };

    private Func<string, bool> Matcher(string pattern)
    {
        _patterns.Add(pattern);
        try
        {
            var regex = _budget?.Compile(pattern) ?? NfaRegex.Of(pattern);
            return text =>
            {
                var unlimited = long.MaxValue;
                return regex.IsMatch(text, ref _budget is null ? ref unlimited : ref _steps);
            };
        }
        catch (FormatException e)
        {
            throw new FormatException($"invalid or unsupported regular expression \"{DisplayText.Of(pattern)}\": it {e.Message}", e);
        }
    }

    private FilterToken Operand() => Now.Kind is 'w' or 'q' ? _tokens[_at++] : throw new FormatException("expected a selector or a value");

    private bool Take(string word)
    {
        if (!Now.Is(word))
            return false;
        _at++;
        return true;
    }

    /// <param name="token">The selector as written.</param>
    private FilterSelector Selector(FilterToken token, string operation)
    {
        if (token.Kind != 'w')
            throw new FormatException($"expected a selector, got \"{token.Text}\"");
        _fields.Add(token.Steps);
        return _schema?.Resolve(token.Steps, operation) ?? new FilterSelector(token.Steps);
    }
}
