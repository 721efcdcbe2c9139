using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Tests.Expressions;

public sealed class FilterParserTests
{
    internal static readonly CollectionSchema Closed = Schema(false);
    internal static readonly CollectionSchema Dynamic = Schema(true);

    internal static CollectionSchema Schema(bool isDynamic) => new()
    {
        Name = "c",
        EnableDynamicField = isDynamic,
        Fields =
        [
            F(100, "id", DataType.Int64) with { IsPrimaryKey = true },
            F(101, "age", DataType.Int32) with { IsNullable = true },
            F(102, "price", DataType.Double),
            F(103, "name", DataType.VarChar),
            F(104, "ok", DataType.Bool),
            F(105, "doc", DataType.Json),
            F(108, "body", DataType.VarChar) with
            {
                TypeParams = ImmutableSortedDictionary<string, string>.Empty.Add("enable_match", "true"),
            },
            F(106, "v", DataType.FloatVector) with { Dim = 2 },
            .. isDynamic ? new[] { F(107, "$meta", DataType.Json) with { IsDynamic = true } } : [],
        ],
    };

    private static FieldSchema F(long id, string name, DataType type) => new() { Id = new FieldId(id), Name = name, Type = type };

    private static string Text(string filter, CollectionSchema? schema = null, Dictionary<string, object>? templates = null) =>
        FilterExpression.Parse(filter, schema ?? Closed, templates)!.ToText();

    [Theory]
    [InlineData("[1,2, 3,  0, 017, 0x1F, 0Xa, 5]", "[1, 2, 3, 0, 15, 31, 10, 5]")]
    [InlineData("[1, 2 , -3, 4 + 1, 6.5, 1e2, 7,]", "[1, 2, -3, 5, 6.5, 100.0, 7]")]
    [InlineData("[1, 9223372036854775807, -9223372036854775808, 2]", "[1, 9223372036854775807, -9223372036854775808, 2]")]
    [InlineData("[1, 9223372036854775808, 2]", null)]
    [InlineData("[1, 18446744073709551617, 2]", null)]
    [InlineData("[1, 2,, 3]", null)]
    [InlineData("[1, 2, 3", null)]
    public void List_mixes_plain_integers_with_other_spellings(string list, string? expected)
    {
        if (expected is null)
        {
            Assert.Throws<MiniMilvusException>(() => Text($"id in {list}"));
        }
        else
        {
            Assert.Equal($"id in {expected}", Text($"id in {list}"));
        }
    }

    [Theory]
    [InlineData("age == 3", "age == 3")]
    [InlineData("AGE_LIMIT > 3", "$meta['AGE_LIMIT'] > 3")]
    [InlineData("1 < age <= 5", "1 < age and age <= 5")]
    [InlineData("5 >= age > 1", "5 >= age and age > 1")]
    [InlineData("age in [1, 0x10, -3]", "age in [1, 16, -3]")]
    [InlineData("id not in []", "not id in []")]
    [InlineData("NOT age > 3 AND ok OR name == 'x'", "not age > 3 and ok == true or name == 'x'")]
    [InlineData("!(age > 3) && ok || name == \"x\"", "not age > 3 and ok == true or name == 'x'")]
    [InlineData("(ok or age == 1) and not (ok and age == 2)", "(ok == true or age == 1) and not (ok == true and age == 2)")]
    [InlineData("age + 2 * 3 == 7", "age + 6 == 7")]
    [InlineData("(age + 2) * 3 == 7", "(age + 2) * 3 == 7")]
    [InlineData("age - (price - 1) > 0", "age - (price - 1) > 0")]
    [InlineData("2 ** 3 ** 2 == age", "64 == age")]
    [InlineData("age ** 3 ** 2 == 1", "age ** 3 ** 2 == 1")]
    [InlineData("age ** (3 ** id) == 1", "age ** (3 ** id) == 1")]
    [InlineData("2 ** -id ** 2 == 1", "2 ** (0 - id ** 2) == 1")]
    [InlineData("name == 'C:\\\\docs\\\\new.md'", "name == 'C:\\\\docs\\\\new.md'")]
    [InlineData("name == '\\U0001F600 \\x41\\?'", "name == '😀 A?'")]
    [InlineData("age ** (-1) < 2", "age ** (-1) < 2")]
    [InlineData("-age < -3", "0 - age < -3")]
    [InlineData("age % 2 == 0", "age % 2 == 0")]
    [InlineData("id == -9223372036854775808", "id == -9223372036854775808")]
    [InlineData("name like 'a\\%b%'", "name like 'a\\\\%b%'")]
    [InlineData("name == 'it\\'s \\\\ \\u0041'", "name == 'it\\'s \\\\ A'")]
    [InlineData("text_match(body, 'red fox')", "text_match(body, 'red fox')")]
    [InlineData("TEXT_MATCH(body, 'a b', minimum_should_match=0x2)", "text_match(body, 'a b', minimum_should_match=2)")]
    [InlineData("text_match(body, 'a', minimum_should_match = 1)", "text_match(body, 'a')")]
    [InlineData("not phrase_match(body, 'a b', 2 + 1)", "not phrase_match(body, 'a b', 3)")]
    [InlineData("PHRASE_MATCH(body, 'a b', 0) and ok", "phrase_match(body, 'a b') and ok == true")]
    [InlineData("name != \"a'b\"", "name != 'a\\'b'")]
    [InlineData("doc[\"a\"]['b'][0] > 1.5", "doc['a']['b'][0] > 1.5")]
    [InlineData("$meta[\"x\"] == 'y'", "$meta['x'] == 'y'")]
    [InlineData("color[\"r\"] == 1", "$meta['color']['r'] == 1")]
    [InlineData("exists doc['a']", "exists doc['a']")]
    [InlineData("age is null or name is not null", "age is null or not name is null")]
    [InlineData("AGE IS NULL", "$meta['AGE'] is null")]
    [InlineData("json_contains(doc['a'], 1)", "json_contains_any(doc['a'], [1])")]
    [InlineData("JSON_CONTAINS_ALL(doc['a'], [1, 'b'])", "json_contains_all(doc['a'], [1, 'b'])")]
    [InlineData("json_contains(doc['a'], [1, 2.0, [\"x\"]])", "json_contains_any(doc['a'], [[1, 2, ['x']]])")]
    [InlineData("array_length(doc['a']) == 3", "array_length(doc['a']) == 3")]
    [InlineData("ok == True and ok == TRUE and ok != false", "ok == true and ok == true and ok != false")]
    [InlineData("age > 1 AND (ok and RANDOM_SAMPLE(0.001))", "age > 1 and ok == true and random_sample(0.001)")]
    [InlineData("((age) - 1) * 2 > (3) and not ((ok))", "(age - 1) * 2 > 3 and not ok == true")]
    [InlineData("[1, 2.0, ['x']] == doc['a']", "doc['a'] == [1, 2, ['x']]")]
    [InlineData("EMPTY(name) or starts_with(name, '5%') or starts_with(name, body)",
        "name == '' or name like '5\\\\%%' or starts_with(name, body)")]
    [InlineData("iso + interval > 1", "$meta['iso'] + $meta['interval'] > 1")]
    [InlineData("true", "true")]
    [InlineData("1 < 2", "true")]
    [InlineData("price == 2.0", "price == 2.0")]
    [InlineData("price < 1e3", "price < 1000.0")]
    public void A_filter_means_what_its_canonical_text_says(string filter, string expected)
    {
        Assert.Equal(expected, Text(filter, Dynamic));
        Assert.Equal(expected, Text(expected, Dynamic));
    }

    [Theory]
    [InlineData("in in [1, 2]", "in in [1, 2]")]
    [InlineData("not (in in [1])", "not (in in [1])")]
    [InlineData("not in [1] and not not in [2]", "not in [1] and not not in [2]")]
    [InlineData("exists == 1 or exists doc['in']", "exists == 1 or exists doc['in']")]
    [InlineData("is is null and null is not null", "is is null and not null is null")]
    [InlineData("and == 1 and 2 < or", "and == 1 and 2 < or")]
    [InlineData("IN == 1 AND in == 2", "IN == 1 and in == 2")]
    [InlineData("array_length > 2 and array_length(doc) + in > 2", "array_length > 2 and array_length(doc) + in > 2")]
    public void Field_may_be_named_like_a_word_of_the_language(string filter, string expected)
    {
        var names = new[] { "in", "IN", "not", "exists", "is", "null", "and", "or", "array_length" };
        var schema = Closed with
        {
            Fields = [.. Closed.Fields, .. names.Select((name, i) =>
                new FieldSchema { Id = new FieldId(300 + i), Name = name, Type = DataType.Int64 })],
        };
        var parsed = FilterExpression.Parse(filter, schema)!;
        Assert.Equal(expected, parsed.ToText());
        Assert.Equal(expected, FilterExpression.Parse(expected, schema)!.ToText());
        Assert.Throws<MiniMilvusException>(() => FilterExpression.Parse(filter, Closed));
    }

    [Theory]
    [InlineData("")]
    [InlineData("  \n ")]
    public void A_blank_filter_matches_all(string filter) => Assert.Null(FilterExpression.Parse(filter, Closed));

    [Fact]
    public void Templates_are_filled_in()
    {
        var templates = new Dictionary<string, object> { ["n"] = 3L, ["list"] = new object[] { "a", "b'c" }, ["flag"] = true };
        Assert.Equal(
            "age == 3 and name in ['a', 'b\\'c'] and ok == true",
            Text("age == {n} and name in {list} and ok == {flag}", null, templates));
        var missing = Assert.Throws<MiniMilvusException>(() => Text("age == {m}", null, templates));
        Assert.Contains("{m}", missing.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nope == 1", 0, "field nope not exist")]
    [InlineData("age = 1", 4, "equality is ==")]
    [InlineData("age == 'x'", 7, "expected something to compare with Int")]
    [InlineData("text_match(name, 'a')", 11, "enable_match")]
    [InlineData("text_match(body, 'a', 2)", 22, "expected minimum_should_match")]
    [InlineData("text_match(body, 'a', minimum_should_match=0)", 43, "expected an integer from 1 to 1000")]
    [InlineData("text_match(body, 'a', minimum_should_match=1001)", 43, "expected an integer from 1 to 1000")]
    [InlineData("text_match(body, 'a', minimum_should_match==2)", 43, "expected an operand")]
    [InlineData("phrase_match(body, 'a', -1)", 24, "expected an integer from 0 to 4294967295 as slop")]
    [InlineData("phrase_match(body, 'a', 1.5)", 24, "expected an integer")]
    [InlineData("phrase_match(body, 3)", 19, "expected a string as the text to match")]
    [InlineData("empty()", 0, "expected 1 argument in empty(), found 0")]
    [InlineData("empty(age)", 6, "expected a VarChar field")]
    [InlineData("doc < [1]", 6, "expected == or != with an array")]
    [InlineData("age == [1]", 0, "expected an array field or a JSON value")]
    [InlineData("st_isvalid(name)", 11, "expected a Geometry field")]
    [InlineData("age + interval 'P1D' > 1", 0, "expected a Timestamptz field")]
    [InlineData("age ==", 6, "found the end")]
    [InlineData("age == 1 name", 9, "expected an operator or the end")]
    [InlineData("(age == 1", 9, "expected ')'")]
    [InlineData("v == 1", 0, "expected a scalar field")]
    [InlineData("name + 1 == 2", 0, "expected a number")]
    [InlineData("age", 0, "expected a condition")]
    [InlineData("age In [1]", 4, "expected 'in' or 'IN', found 'In'")]
    [InlineData("ok and name Like 'a%'", 12, "expected 'like' or 'LIKE', found 'Like'")]
    [InlineData("age name", 4, "expected an operator, found 'name'")]
    [InlineData("TEXT_MATCH(name, 'a b')", 11, "enable_match")]
    [InlineData("age == 9223372036854775808", 7, "64-bit integer")]
    [InlineData("age == 9223372036854775807 + 1", 7, "overflow")]
    [InlineData("age == 1 / 0", 7, "division by zero")]
    [InlineData("1 < age > 2", 8, "one direction")]
    [InlineData("name like 3", 10, "expected a string after 'like'")]
    [InlineData("name == 'x", 8, "closed by '")]
    [InlineData("age[0] == 1", 0, "expected a JSON field")]
    [InlineData("And == 1", 0, "field And not exist")]
    [InlineData("name == \"C:\\docs\\new.md\"", 11, "found \\d")]
    [InlineData("name in ['a\\%b']", 11, "found \\%")]
    [InlineData("doc['a\\_b'] == 1", 6, "found \\_")]
    [InlineData("name == 'C:\\2024'", 11, "found \\2")]
    [InlineData("name == 'C:\\012'", 11, "found \\0")]
    [InlineData("name like 'C:\\docs%'", 13, "found \\d")]
    [InlineData("name == '\\UFFFFFFFF'", 9, "8 hex digits")]
    public void A_wrong_filter_is_refused_with_its_position(string filter, int position, string part)
    {
        var error = Assert.Throws<MiniMilvusException>(() => FilterExpression.Parse(filter, Closed));
        Assert.Equal(ErrorKind.Invalid, error.Kind);
        Assert.Contains(part, error.Message, StringComparison.Ordinal);
        Assert.Contains($"position {position}:", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("😀", "～", 1)] // U+1F600 and U+FF5E
    [InlineData("～", "😀", -1)]
    [InlineData("😀a", "😁", -1)]
    [InlineData("a", "a\0", -1)]
    [InlineData("é", "é", 0)]
    [InlineData("", "a", -1)]
    public void Texts_are_ordered_by_their_UTF_8_bytes(string a, string b, int expected)
    {
        Assert.Equal(expected, Math.Sign(Utf8Order.Compare(a, b)));
        Assert.Equal(expected, Math.Sign(new PrimaryKey(a).CompareTo(new PrimaryKey(b))));
        var (bytesOfA, bytesOfB) = (System.Text.Encoding.UTF8.GetBytes(a), System.Text.Encoding.UTF8.GetBytes(b));
        Assert.Equal(expected, Math.Sign(bytesOfA.AsSpan().SequenceCompareTo(bytesOfB)));
        Assert.Equal(expected > 0, FilterValue.Holds(FilterValue.Of(a), CompareOperator.Greater, FilterValue.Of(b)));
    }

    [Fact]
    public void An_unknown_field_has_its_own_reason() =>
        Assert.Equal(ErrorReason.FieldNotFound, Assert.Throws<MiniMilvusException>(() => FilterExpression.Parse("x == 1", Closed)).Reason);

    [Fact]
    public void Keys_are_recognised()
    {
        Assert.Equal([new PrimaryKey(3), new PrimaryKey(1)], Keys("id in [3, 1, 3]")!);
        Assert.Equal([new PrimaryKey(7)], Keys("id == 7")!);
        Assert.Equal([new PrimaryKey(7)], Keys("7 == id")!);
        Assert.Null(Keys("id > 7"));
        Assert.Null(Keys("id == 7 and ok"));
        Assert.Null(Keys("age == 7"));
    }

    private static PrimaryKey[]? Keys(string filter) =>
        FilterExpression.TryGetPrimaryKeys(FilterExpression.Parse(filter, Closed), Closed)?.ToArray();

    [Fact]
    [Trait("Speed", "Slow")]
    public void Nesting_is_bounded_and_long_chains_are_not_nesting()
    {
        string[] nested =
        [
            string.Concat(Enumerable.Repeat("age == (", 100_000)),
            string.Concat(Enumerable.Repeat("not ", 100_000)) + "ok",
            string.Concat(Enumerable.Repeat("ok and (ok or ", 50_000)) + "ok" + new string(')', 50_000),
            string.Concat(Enumerable.Repeat("array_length(", 100_000)),
            string.Concat(Enumerable.Repeat("json_contains(", 100_000)),
            string.Concat(Enumerable.Repeat("text_match(", 100_000)),
            string.Concat(Enumerable.Repeat($"doc == {new string('[', 199)}(", 199)),
            new string('-', 100_000),
            "age" + string.Concat(Enumerable.Repeat(" ** age", 50_000)),
            "age" + string.Concat(Enumerable.Repeat(" + age", 50_000)) + " == 1",
        ];
        foreach (var deep in nested)
        {
            var error = Assert.Throws<MiniMilvusException>(() => FilterExpression.Parse(deep, Closed));
            Assert.Contains("at most 200", error.Message, StringComparison.Ordinal);
        }

        var chain = FilterExpression.Parse(string.Join(" or ", Enumerable.Range(0, 20_000).Select(i => $"age == {i}")), Closed);
        Assert.Equal(20_000, Assert.IsType<OrFilter>(chain).Parts.Length);
        var keys = string.Join(", ", Enumerable.Range(0, 300_000).Select(i => $"'0b8e4a52-93d4-4a0f-9c1e-{i:d12}'"));
        Assert.NotNull(FilterExpression.Parse($"name in [{keys}]", Closed));
        var many = string.Concat(Enumerable.Repeat("age==1||", 600_000)) + "age==1";
        var refused = Assert.Throws<MiniMilvusException>(() => FilterExpression.Parse(many, Closed));
        Assert.Contains("at most 2097152", refused.Message, StringComparison.Ordinal);
        Assert.Throws<MiniMilvusException>(() => FilterExpression.Parse(new string(' ', FilterExpression.TextLengthMax + 1), Closed));
    }

    [Theory]
    [InlineData("or", 300)]
    [InlineData("and", 30_000)]
    [Trait("Speed", "Slow")]
    public void Nested_uses_of_one_operator_become_one_flat_node(string op, int count)
    {
        var parts = Enumerable.Range(0, count).Select(i => $"age != {i}").ToList();
        var flat = string.Join($" {op} ", parts);
        Assert.Equal(flat, Text(new string('(', count) + string.Join($") {op} ", parts) + ")"));
        Assert.Equal(flat, Text(string.Join($" {op} (", parts) + new string(')', count - 1)));
    }

    [Fact]
    public void Repeating_a_template_cannot_multiply_its_size_without_bound()
    {
        var templates = new Dictionary<string, object> { ["s"] = new string('x', 1 << 20) };
        Assert.NotEmpty(Text("name == {s} or body == {s}", null, templates));
        var repeated = string.Join(" or ", Enumerable.Repeat("name == {s}", 20));
        var error = Assert.Throws<MiniMilvusException>(() => Text(repeated, null, templates));
        Assert.Contains("repeated templates", error.Message, StringComparison.Ordinal);
    }

    /// <summary>The work must not double with each operator: this would never end.</summary>
    [Fact]
    public void A_long_sum_of_numbers_with_a_point_is_read_at_once()
    {
        var sum = "price" + string.Concat(Enumerable.Repeat(" + 1", 150)) + " > 0";
        Assert.Equal(Text(sum), Text(Text(sum)));
    }

    [Fact]
    public void A_text_that_parsed_renders_to_one_that_parses_however_deep()
    {
        var deep = string.Concat(Enumerable.Repeat("not ", 190)) + "age == 1";
        Assert.Equal(Text(deep), Text(Text(deep)));
        var sums = string.Concat(Enumerable.Repeat("(age == 1 or age == 2 and not ", 90)) + "ok" + new string(')', 90);
        Assert.Equal(Text(sums), Text(Text(sums)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void No_input_crashes_the_parser()
    {
        var random = new Random(17);
        string[] words =
        [
            "age", "name", "doc", "[", "]", "(", ")", "'a'", "\"", "\\", "1", "0x", "1.5e", "==", "<", "in", "not", "and", "or", "like",
            "is", "null", "exists", "{x}", "{", "-", "**", ",", "json_contains", "$meta", "true", "\ud800", "%",
        ];
        for (var i = 0; i < 40_000; i++)
        {
            var text = i % 2 == 0
                ? string.Concat(Enumerable.Range(0, random.Next(1, 20))
                    .Select(_ => words[random.Next(words.Length)] + (random.Next(3) == 0 ? "" : " ")))
                : new string(Enumerable.Range(0, random.Next(1, 40))
                    .Select(_ => (char)random.Next(random.Next(2) == 0 ? 128 : 65536))
                    .ToArray());
            try
            {
                var parsed = FilterExpression.Parse(text, Dynamic);
                if (parsed is not null)
                {
                    Assert.Equal(parsed.ToText(), Text(parsed.ToText(), Dynamic));
                }
            }
            catch (MiniMilvusException e)
            {
                Assert.Equal(ErrorKind.Invalid, e.Kind);
            }
        }
    }

    [Theory]
    [InlineData("ab%", "abc", true)]
    [InlineData("ab%", "xab", false)]
    [InlineData("%b_", "aabc", true)]
    [InlineData("%b_", "aab", false)]
    [InlineData("a\\%b", "a%b", true)]
    [InlineData("a\\%b", "axb", false)]
    [InlineData("C:\\docs%", "C:\\docs\\a.txt", true)]
    [InlineData("C:\\docs\\\\%", "C:\\docs\\a.txt", true)]
    [InlineData("%a%a%", "banana", true)]
    [InlineData("_", "😀", true)]
    [InlineData("", "", true)]
    [InlineData("%%", "", true)]
    [InlineData("a%b%c", "aXbYcZc", true)]
    public void A_like_pattern_matches(string pattern, string value, bool expected) =>
        Assert.Equal(expected, new LikePattern(pattern).IsMatch(System.Text.Encoding.UTF8.GetBytes(value), default));
}
