using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Fuzzing.Harness;
using MiniMilvus.Import.Literals;
using MiniMilvus.Index.Filters;
using MiniMilvus.Proxy.Values;
using NodaTime;

namespace MiniMilvus.Fuzzing.Files;

/// <summary>Filters, WKT and timestamps. Whatever a proxy accepts, a query node must be able to parse and evaluate.</summary>
public sealed class FilterTests
{
    private static readonly DateTimeZone s_zone = DateTimeZoneProviders.Tzdb["America/New_York"];

    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            new() { Id = new FieldId(100), Name = "x", Type = DataType.Int64 },
            new() { Id = new FieldId(101), Name = "at", Type = DataType.Int64, DeclaredType = DataType.Timestamptz },
            new() { Id = new FieldId(102), Name = "g", Type = DataType.VarChar, DeclaredType = DataType.Geometry },
            new() { Id = new FieldId(103), Name = "s", Type = DataType.VarChar },
            new() { Id = new FieldId(104), Name = "j", Type = DataType.Json },
        ],
    };

    private static readonly string[] s_shapes =
    [
        "POINT (1 2)", "POINT ZM (1 2 3 4)", "LINESTRING (0 0, 2 2, 2 0)", "MULTIPOINT ((1 1), EMPTY)", "POLYGON EMPTY",
        "POLYGON ((0 0, 4 0, 4 4, 0 4, 0 0), (1 1, 2 1, 2 2, 1 1))", "MULTIPOLYGON (((0 0, 2 2, 2 0, 0 2, 0 0)), EMPTY)",
        "GEOMETRYCOLLECTION (POINT EMPTY, MULTILINESTRING ((0 0, 1 1), (1 1, 1 1)), POLYGON ((0 0, 3 0, 3 3, 0 0)))",
    ];

    private static readonly string[] s_filters =
    [
        "((x * 2 > 88 or x ** 70 % 3 == 1) or not (x / 0 != 1)) and x not in [1, 2]",
        "j['a'] == [1, [2.5, 'b']] or [] != j or json_contains(j['a'], [1]) or empty(s) or starts_with(s, j['b'])",
        "ISO '2025-01-01T00:00:00Z' <= at + INTERVAL 'P1Y2M3DT4H' < iso '2026-03-08 02:30:00.5' - interval 'P1W'",
        "at in [ISO '0000-01-01T00:00:00+14:00', '9999-12-31 23:59:59'] or at is null or at - interval 'PT1S' > {time}",
        "st_dwithin(g, 'POINT (1 1)', 1000.5) and ST_ISVALID(g) or st_touches(g, {shape})",
    ];

    [Fact]
    public Task Damaged_filter_is_evaluated_or_rejected() => Fuzz.RunAsync(Text("filter", s_filters, text => Evaluate(text, s_shapes)));

    [Fact]
    public Task Damaged_wkt_is_rejected_or_works_in_every_predicate() => Fuzz.RunAsync(Text("value", s_shapes, Relate));

    [Fact]
    public Task Damaged_timestamp_is_rejected_or_survives_a_round_trip() => Fuzz.RunAsync(Text(
        "value", ["2025-03-09T02:30:00.123456789", "0000-01-01 00:00:00+14:00", "9999-12-31T23:59:59-12"], text =>
        {
            var instant = TimestampText.Parse(text, s_zone);
            Assert.Equal(instant, TimestampText.Parse(TimestampText.Format(instant, s_zone), DateTimeZone.Utc));
            return $"{instant}";
        }));

    /// <summary>Byte mutations rarely get past the lexer; these replace numbers and operands and keep the syntax.</summary>
    [Fact]
    public void Extreme_operands_are_evaluated_or_rejected()
    {
        string[] numbers = ["0", "0", "1", "2", "-0", "0.5", "1e-320", "1e15", "1e99", "-1e308", "9999", "9223372036854775807"];
        string[] operands = ["x", "at", "g", "s", "j", "[1]", "(x)", "(x > 1)", "{time}", "iso {time}", "(at + interval 'P9999Y')"];
        var accepted = 0;
        for (var seed = 0; seed < 1500 * Fuzz.Times; seed++)
        {
            var random = new Random(seed);
            var isShape = seed % 3 == 0;
            var text = Regex.Replace(random.GetItems(isShape ? s_shapes : s_filters, 1)[0], @"\b([0-9]+|x|at|g|s|j)\b",
                m => random.Next(6) > 0 ? m.Value : random.GetItems(char.IsDigit(m.Value[0]) ? numbers : operands, 1)[0]);
            var error = Record.Exception(() => isShape ? Relate(text) : Evaluate(text, s_shapes));
            accepted += error is null ? 1 : 0;
            Assert.True(error is null or FormatException or MiniMilvusException { Kind: ErrorKind.Invalid }, $"{seed}: {text}: {error}");
        }

        Assert.InRange(accepted, 300 * Fuzz.Times, 1400 * Fuzz.Times);
    }

    [Theory]
    [InlineData("", "(", "")]
    [InlineData("", "not (", "")]
    [InlineData("", "empty(", "")]
    [InlineData("j == ", "[", "")]
    [InlineData("at", " + interval 'P1M'", " > {time}")]
    [InlineData("at > iso {time}", " + interval 'P9999Y'", "")]
    [InlineData("at > iso '2025-01-01T00:00:00.", "1", "Z'")]
    [InlineData("at + interval 'P", "9", "D' > {time}")]
    [InlineData("st_within(g, '", "GEOMETRYCOLLECTION (", "')")]
    [InlineData("st_within(g, 'POINT (", "1", " 1)')")]
    [InlineData("st_within(g, 'LINESTRING (", "1.2345678901234 1.234567890123, 1.2345678901234 1, ", "1 1)')")]
    public void Huge_or_deeply_nested_input_gets_a_short_error_in_bounded_memory(string start, string repeated, string end)
    {
        var text = start + string.Concat(Enumerable.Repeat(repeated, 100_000)) + end;
        var before = GC.GetAllocatedBytesForCurrentThread();
        var error = Assert.Throws<MiniMilvusException>(() => Evaluate(text, s_shapes));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, (1 << 20) + (64L * text.Length));
        Assert.Equal(ErrorKind.Invalid, error.Kind);
        Assert.InRange(error.Message.Length, 1, 700);
    }

    private static string Relate(string wkt)
    {
        var shape = GeometryText.Normalize(wkt);
        foreach (var name in new[] { "equals", "touches", "overlaps", "crosses", "contains", "intersects", "within" })
        {
            Evaluate($"st_{name}(g, '{shape}')", [.. s_shapes, shape]);
        }

        return shape + Evaluate($"st_isvalid(g) or st_dwithin(g, 'POINT (1 1)', 5) or st_within(g, '{s_shapes[^1]}')", [shape]);
    }

    private static string Evaluate(string text, string[] shapes)
    {
        var templates = new Dictionary<string, object> { ["time"] = "2025-01-01T00:00:00", ["shape"] = s_shapes[2] };
        if (FilterExpression.Parse(text, s_schema, templates, new FilterLiterals(s_zone)) is not { } filter)
        {
            return "";
        }

        var rows = Enumerable.Range(0, shapes.Length).ToList();
        ImmutableArray<Column> columns =
        [
            new ScalarColumn<long>(new FieldId(100), DataType.Int64, rows.Select(r => 1L << (r * 9)).ToArray()),
            new ScalarColumn<long>(new FieldId(101), DataType.Int64, rows.Select(r => r * 30_000_000_000_000_000).ToArray()),
            new StringColumn(new FieldId(102), shapes),
            new StringColumn(new FieldId(103), shapes),
            new JsonColumn(new FieldId(104), rows.Select(_ => (ReadOnlyMemory<byte>)"""{"a":[1,[2.5]],"b":"P"}"""u8.ToArray()).ToArray()),
        ];
        var words = new ulong[1];
        var error = Record.Exception(() =>
            ColumnPredicate.Compile(FilterDecoder.Decode(FilterEncoder.Encode(filter), s_schema)).Evaluate(columns, shapes.Length, words));
        Assert.True(error is null, $"accepted, but failed on the query node: {filter.ToText()}: {error}");
        return $"{filter.ToText()}: {words[0]}";
    }

    private static Subject Text(string name, string[] samples, Func<string, string> read) =>
        new(name, [.. samples.Select(Encoding.UTF8.GetBytes)], bytes =>
        {
            try
            {
                return ValueTask.FromResult(read(Encoding.UTF8.GetString(bytes)));
            }
            catch (FormatException e) when (name != "filter")
            {
                throw MiniMilvusException.Invalid($"{name}: {e.Message}");
            }
        })
        {
            VouchedElsewhere = "the client, who may send any text", AllocatedBytesMax = 4 << 20,
        };
}
