using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Tests;

/// <summary>S19: replacements run in parallel only if no row can pass both filters.</summary>
public sealed class FootprintTests
{
    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            new FieldSchema { Id = new FieldId(100), Name = "id", Type = DataType.Int64, IsPrimaryKey = true },
            new FieldSchema { Id = new FieldId(101), Name = "doc", Type = DataType.VarChar },
            new FieldSchema { Id = new FieldId(102), Name = "meta", Type = DataType.Json },
        ],
    };

    [Theory]
    [InlineData("doc == 'a'", "doc == 'b'", false)]
    [InlineData("doc in ['a', 'b'] and id > 3", "'c' == doc", false)]
    [InlineData("meta['tenant'] == 1 and doc == 'a'", "doc == 'a' and meta['tenant'] == 2", false)]
    [InlineData("doc == 'a'", "doc in ['a', 'b']", true)]
    [InlineData("doc == 'a'", "doc like 'a%'", true)]
    [InlineData("doc == 'a'", "id == 1", true)]
    [InlineData("doc == 'a' or id == 1", "doc == 'b'", true)]
    [InlineData("not (doc == 'a')", "doc == 'b'", true)]
    [InlineData("meta['a'] == 1", "meta['b'] == 2", true)]
    [InlineData("meta['a'] == 1", "meta['a'] == 1.0", true)]
    public void Filters_may_overlap_unless_they_require_different_values(string first, string second, bool mayOverlap)
    {
        var one = Footprints.Of(FilterExpression.Parse(first, s_schema)!, partition: default);
        var other = Footprints.Of(FilterExpression.Parse(second, s_schema)!, partition: default);
        Assert.Equal((mayOverlap, mayOverlap), (one.MayOverlap(other), other.MayOverlap(one)));
    }
}
