using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Index.Tests.Filters;

public sealed class EqualitiesTests
{
    private const int Rows = 120;

    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            new() { Id = new(100), Name = "id", Type = DataType.Int64, IsPrimaryKey = true },
            new() { Id = new(101), Name = "n", Type = DataType.Int32, IsNullable = true },
            new() { Id = new(102), Name = "f", Type = DataType.Float, IsNullable = true },
            new() { Id = new(103), Name = "s", Type = DataType.VarChar, IsNullable = true, DefaultValueJson = "\"a\"" },
            new() { Id = new(104), Name = "doc", Type = DataType.Json, IsNullable = true },
            RandomFilter.Schema.Find("tags")! with { Id = new(105) },
        ],
    };

    private static readonly string[] s_numbers = ["0", "1", "1.0", "0.1", "0.3", "2", "-0.0", "5000000000", "9007199254740993"];
    private static readonly string[] s_texts = ["''", "'a'", "'1'", @"'\ud800'"];
    private static readonly string[] s_documents =
    [
        "{}", """{"a":null,"b":1}""", """{"a":1,"b":"1"}""", """{"a":1.0}""", """{"a":"a"}""", """{"a":true}""", """{"a":[1]}""",
        """{"a":9007199254740992.0,"b":0.1}""",
    ];

    private static readonly (string Operand, string[] Constants)[] s_operands =
    [
        ("id", s_numbers), ("n", s_numbers), ("f", s_numbers), ("f * 3", s_numbers), ("2 / n", s_numbers), ("tags[1]", s_numbers),
        ("s", s_texts), ("doc['a']", [.. s_numbers, .. s_texts, "true", "false", "[1]"]), ("doc['b']", [.. s_numbers, .. s_texts]),
    ];

    [Theory]
    [InlineData("id == 1 or 2 == id or id in [3]", "id in [1, 2, 3]")]
    [InlineData("n > 0 and not (doc['a'] == 1 or s == 'a' or doc[\"a\"] == 'x')", "n > 0 and not (doc['a'] in [1, 'x'] or s == 'a')")]
    [InlineData("doc['a'] == 1 or doc['b'] == 1 or doc['a'] == [1] or doc['a'] != 2", null)]
    [InlineData("n == 1 or n == 2", null)]
    public void Equalities_of_one_operand_become_a_list(string filter, string? expected) =>
        Assert.Equal(expected ?? filter, Equalities.Merge(FilterExpression.Parse(filter, s_schema)!).ToText());

    [Fact]
    [Trait("Speed", "Slow")]
    public void Merged_filter_and_its_negation_match_the_same_rows_with_and_without_an_index()
    {
        var random = new Random(1);
        ImmutableArray<Column> columns = RandomColumns(random);
        int merges = 0;
        for (int round = 0; round < 1500; round++)
        {
            var operands = random.GetItems(s_operands, 1 + random.Next(2));
            var terms = random.GetItems(operands, round % 2 == 0 ? 3 : 40)
                .Select(o => (o.Operand, Constant: o.Constants[random.Next(1 + (round % o.Constants.Length))]))
                .Select(t => random.Next(2) == 0 ? $"{t.Operand} == {t.Constant}" : $"{t.Constant} == {t.Operand}");
            string text = $"{(random.Next(2) == 0 ? "not " : "")}({string.Join(" or ", terms)})";
            FilterExpression filter = FilterExpression.Parse(text, s_schema)!, merged = Equalities.Merge(filter);
            merges += merged.ToText() == filter.ToText() ? 0 : 1;

            var expected = new FilterSource(columns).Select(ColumnPredicate.Compile(filter));
            foreach (var source in new[] { new FilterSource(columns), new FilterSource(columns, Rows, Rows) })
            {
                Assert.True(expected.Words.SequenceEqual(source.Select(ColumnPredicate.Compile(merged)).Words), text);
            }
        }

        Assert.InRange(merges, 1000, 1500);
    }

    private static ImmutableArray<Column> RandomColumns(Random random)
    {
        return
        [
            new ScalarColumn<long>(new(100), DataType.Int64, random.GetItems<long>([0, 1, 2, 5000000000, 9007199254740992], Rows)),
            new ScalarColumn<int>(new(101), DataType.Int32, random.GetItems<int>([0, 1, 2, 705032704], Rows), Valid()),
            new ScalarColumn<float>(new(102), DataType.Float, random.GetItems<float>([0, 0.1f, 0.3f, 1, 5e9f], Rows), Valid()),
            new StringColumn(new(103), random.GetItems<string>(["", "a", "1", "\uFFFD"], Rows), Valid()),
            Json(new(104), s_documents),
            Json(new(105), ["[]", "[1]", "[0,1]", "[1,2]"]),
        ];

        bool[] Valid() => random.GetItems<bool>([true, true, true, false], Rows);

        JsonColumn Json(FieldId field, string[] values) => new(
            field, Array.ConvertAll(random.GetItems(values, Rows), json => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(json)), Valid());
    }
}
