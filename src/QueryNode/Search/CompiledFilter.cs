using MiniMilvus.Analysis;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.QueryNode.Search;

/// <summary>The filter of a read, parsed and compiled. It holds no state of the read, so reads can share it.</summary>
internal sealed record CompiledFilter(FilterExpression Expression, ColumnPredicate Predicate)
{
    /// <summary>Null if the text is blank.</summary>
    public static CompiledFilter? Of(string text, CollectionSchema schema) => FilterExpression.ParseWritten(text, schema) is { } parsed
        ? new CompiledFilter(parsed, ColumnPredicate.Compile(TextFilter.WithAnalyzers(parsed, FieldAnalyzers.DefaultOf)))
        : null;
}
