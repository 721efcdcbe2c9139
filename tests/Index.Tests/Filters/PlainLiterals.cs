using System.Globalization;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Tests.Filters;

/// <summary>Parses without the proxy's libraries: a timestamp is its microseconds in quotes, and a geometry is not checked.</summary>
internal sealed class PlainLiterals : IFilterLiterals
{
    public static FilterExpression Parse(string text, CollectionSchema schema) =>
        FilterExpression.Parse(text, schema, templates: null, new PlainLiterals())!;

    public long ParseTimestamp(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    public string NormalizeGeometry(string text) => text;
}
