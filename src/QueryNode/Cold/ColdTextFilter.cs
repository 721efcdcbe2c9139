using System.Collections.Immutable;
using MiniMilvus.Analysis;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>
/// Evaluates the text conditions of a filter on the postings of a cold segment, and replaces each with its rows. The text column is then
/// needed only to check the token order of a phrase, if the postings have no positions.
/// </summary>
internal sealed class ColdTextFilter
{
    /// <summary>Each condition holds a bitmap of the segment. Further conditions scan the text.</summary>
    private const int ConditionsMax = 64;

    private readonly ColdRead _read;
    private readonly CompiledFilter _filter;
    private readonly FilterExpression _expression;
    private readonly Dictionary<TextFilter, TextQuery> _queries = new(ReferenceEqualityComparer.Instance);

    public ColdTextFilter(ColdRead read, CompiledFilter filter)
    {
        (_read, _filter) = (read, filter);
        _expression = Replace(TextFilter.WithAnalyzers(filter.Expression, FieldAnalyzers.DefaultOf), text =>
        {
            if (_queries.Count < ConditionsMax)
            {
                _queries[text] = text.Compile();
            }

            return text;
        });
    }

    /// <returns>The filter of this segment and the columns that it reads, or null if no row can match.</returns>
    public async Task<(CompiledFilter? Filter, ImmutableArray<FieldId> Fields)?> BindAsync(
        ColdPart part, SegmentReader reader, CancellationToken ct)
    {
        var known = new Dictionary<TextFilter, KnownRowsFilter>(ReferenceEqualityComparer.Instance);
        var lackingPositions = new HashSet<FieldId>();
        foreach (var conditions in _queries.Keys.GroupBy(text => text.Operand.Field.Id))
        {
            if (ColdPostingsFile.Find(_read, part, MatchIndexes.IdOf(conditions.Key)) is { } file)
            {
                // The caller may hold the other two quotas.
                await file.TryReadAsync(reader, p => p.Plan([.. conditions.Select(text => _queries[text])]), _read.Files.Columns,
                    p => _read.Services.Pool.RunAsync(() => Evaluate(p, conditions), ct), ct);
            }
        }

        if (known.Count == 0)
        {
            return (_filter, FilterFields.Of(_expression));
        }

        var bound = Replace(_expression, t => !known.TryGetValue(t, out var rows) ? t : NeedsText(t) ? new AndFilter([rows, t]) : rows);
        var fields = FilterFields.Of(Replace(_expression, t => NeedsText(t) ? t : new ConstantFilter(true)));
        return MayMatch(bound)
            ? (_filter with { Predicate = await _read.Services.Pool.RunAsync(() => ColumnPredicate.Compile(bound), ct) }, fields)
            : null;

        bool NeedsText(TextFilter text) => !known.TryGetValue(text, out var rows)
            || (_queries[text].HasOrder && lackingPositions.Contains(text.Operand.Field.Id) && MayMatch(rows));

        bool Evaluate(ColdPostings postings, IEnumerable<TextFilter> conditions)
        {
            var nulls = postings.Documents < postings.Rows ? NullsOf(postings) : null;
            foreach (var text in conditions)
            {
                if (!postings.HasPositions)
                {
                    lackingPositions.Add(text.Operand.Field.Id);
                }

                var (query, matches) = (_queries[text], postings.Match(_queries[text], ct));
                known[text] = nulls is not null && DefaultOf(text.Operand.Field) is { } value
                    ? new KnownRowsFilter(query.IsMatch(value) ? matches.Or(nulls) : matches, null)
                    : new KnownRowsFilter(matches, nulls);
            }

            return true;
        }
    }

    private static string? DefaultOf(FieldSchema field) =>
        field.DefaultValueJson is null ? null : ((StringColumn)ColumnTypes.Of(field).NewDefault(field, 1)).At(0);

    private static BitSet NullsOf(ColdPostings postings)
    {
        var nulls = new BitSet(postings.Rows);
        foreach (var (row, length) in postings.ReadLengths().Index())
        {
            nulls.Set(row, length < 0);
        }

        return nulls;
    }

    private static bool MayMatch(FilterExpression filter) => filter switch
    {
        KnownRowsFilter f => f.Matches.NextSet(0) >= 0,
        AndFilter f => f.Parts.All(MayMatch),
        OrFilter f => f.Parts.Any(MayMatch),
        _ => true,
    };

    private static FilterExpression Replace(FilterExpression filter, Func<TextFilter, FilterExpression> replace) => filter switch
    {
        TextFilter text => replace(text),
        NotFilter f => new NotFilter(Replace(f.Inner, replace)),
        AndFilter f => new AndFilter([.. f.Parts.Select(p => Replace(p, replace))]),
        OrFilter f => new OrFilter([.. f.Parts.Select(p => Replace(p, replace))]),
        _ => filter,
    };
}
