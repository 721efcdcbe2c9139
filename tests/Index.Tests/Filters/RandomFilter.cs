using System.Collections.Immutable;
using System.Numerics;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using NetTopologySuite.Geometries;
using NetTopologySuite.IO;

namespace MiniMilvus.Index.Tests.Filters;

/// <summary>
/// A random filter and its meaning. The meaning is built along with the text, so the reference shares no code with the parser or evaluator.
/// </summary>
/// <param name="Rank">0 = or, 1 = and, 2 = anything that binds tighter.</param>
/// <param name="Truth">Null = unknown.</param>
internal sealed record RandomFilter(string Text, Func<RandomFilter.Row, bool?> Truth, int Rank = 2)
{
    public static readonly CollectionSchema Schema = new()
    {
        Name = "c",
        Fields =
        [
            Field(100, "x", DataType.Int64), Field(101, "at", DataType.Timestamptz), Field(102, "shape", DataType.Geometry),
            Field(103, "tags", DataType.Array) with { ElementType = DataType.Int64 }, Field(104, "s", DataType.VarChar),
        ],
    };

    private static readonly long[] s_integers = [0, 1, -1, 2, 3, 88, 1L << 62, (1L << 62) + 1, long.MaxValue, long.MinValue];
    private static readonly string[] s_texts = ["", "a", "a%", "ab", "_", "b"];

    public static Row RandomRow(Random random, bool hasNulls)
    {
        return new Row(Has() ? Pick(random, s_integers) : null, Has() ? Time(random) : null, Has() ? Shape(random) : null,
            Has() ? Tags(random) : null, Has() ? Pick(random, s_texts) : null);

        bool Has() => !hasNulls || random.Next(5) > 0;
    }

    public static ImmutableArray<Column> Columns(Row[] rows) =>
    [
        new ScalarColumn<long>(new FieldId(100), DataType.Int64, rows.Select(r => r.X ?? 0).ToArray(), [.. rows.Select(r => r.X.HasValue)]),
        new ScalarColumn<long>(new FieldId(101), DataType.Int64, rows.Select(r => Microseconds(r.At ?? default)).ToArray(),
            [.. rows.Select(r => r.At.HasValue)]),
        new StringColumn(new FieldId(102), rows.Select(r => r.Shape?.AsText() ?? "").ToArray(), [.. rows.Select(r => r.Shape is not null)]),
        new JsonColumn(new FieldId(103), rows.Select(r => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(List(r.Tags ?? []))).ToArray(),
            [.. rows.Select(r => r.Tags is not null)]),
        new StringColumn(new FieldId(104), rows.Select(r => r.S ?? "").ToArray(), [.. rows.Select(r => r.S is not null)]),
    ];

    public static RandomFilter Next(Random random, int depth)
    {
        if (depth == 0 || random.Next(4) == 0) return Leaf(random);
        RandomFilter a = Next(random, depth - 1), b = Next(random, depth - 1);
        return random.Next(5) switch
        {
            0 => new($"not {Operand(a, 2)}", r => !a.Truth(r)),
            1 or 2 => new($"{Operand(a, 1)} and {Operand(b, 1)}", r => a.Truth(r) & b.Truth(r), 1),
            _ => new($"{Operand(a, 0)} or {Operand(b, 0)}", r => a.Truth(r) | b.Truth(r), 0),
        };

        string Operand(RandomFilter part, int rank) => part.Rank < rank || random.Next(3) == 0 ? $"({part.Text})" : part.Text;
    }

    private static RandomFilter Leaf(Random random)
    {
        var (op, holds) = Pick<(string, Func<int, bool>)>(
            random,
            ("==", c => c == 0), ("!=", c => c != 0), ("<", c => c < 0), ("<=", c => c <= 0), (">", c => c > 0), (">=", c => c >= 0));
        var (n, k, tags, text) = (Pick(random, s_integers), Pick(random, s_integers), Tags(random), Pick(random, s_texts));
        var (time, months, hours, shape) = (Time(random), random.Next(3) * 7, random.Next(3) * 24, Shape(random));
        var (name, relates) = Pick<(string, Func<Geometry, Geometry, bool>)>(random,
            ("equals", (a, b) => a.EqualsTopologically(b)), ("touches", (a, b) => a.Touches(b)), ("overlaps", (a, b) => a.Overlaps(b)),
            ("crosses", (a, b) => a.Crosses(b)), ("contains", (a, b) => a.Contains(b)), ("within", (a, b) => a.Within(b)),
            ("intersects", (a, b) => a.Intersects(b)));
        return random.Next(12) switch
        {
            0 => new($"(x * {k} + x) % 7 {op} 1", r => r.X is { } x ? holds(((((BigInteger)x * k) + x) % 7).CompareTo(1)) : null),
            1 => new($"x + {k} {op} {n}", r => r.X is { } x ? holds(((BigInteger)x + k).CompareTo(n)) : null),
            2 => new($"{n} / x {op} {k}", r => r.X is { } x ? x != 0 && holds(((BigInteger)n / x).CompareTo(k)) : null),
            3 => new($"x - 1 in [{n}, {k}]", r => r.X is { } x ? (BigInteger)x - 1 == n || (BigInteger)x - 1 == k : null),
            4 => new($"tags == {List(tags)}", r => r.Tags?.SequenceEqual(tags)),
            5 => new($"{List(tags)} != tags", r => !r.Tags?.SequenceEqual(tags)),
            6 => new($"tags[1] {op} 1", r => r.Tags is { } t ? t.Length > 1 && holds(t[1].CompareTo(1)) : null),
            7 => new($"starts_with(s, '{text}')", r => r.S?.StartsWith(text, StringComparison.Ordinal)),
            8 => new("empty(s)", r => r.S is { } s ? s.Length == 0 : null),
            9 => new($"at - interval 'P{months}MT{hours}H' {op} '{Microseconds(time)}'",
                r => r.At is { } at ? holds(at.AddMonths(-months).AddHours(-hours).CompareTo(time)) : null),
            _ => new($"st_{name}(shape, '{shape.AsText()}')", r => r.Shape is { } own ? relates(own, shape) : null),
        };
    }

    private static DateTime Time(Random random) => new(1969 + random.Next(2), 1 + random.Next(12), 1 + random.Next(3), 0, 0, 0);

    private static long Microseconds(DateTime time) => (time - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    private static long[] Tags(Random random) => [.. Enumerable.Range(0, random.Next(3)).Select(_ => (long)random.Next(3))];

    private static string List(long[] values) => $"[{string.Join(",", values)}]";

    private static Geometry Shape(Random random)
    {
        int x = random.Next(-2, 2), y = random.Next(-2, 2), x2 = x + random.Next(1, 4), y2 = y + random.Next(1, 4);
        return new WKTReader().Read(Pick(random, $"POINT ({x} {y})", $"POINT ({x2} {y2})", $"LINESTRING ({x} {y}, {x2} {y})",
            $"LINESTRING ({x} {y}, {x} {y2})", $"POLYGON (({x} {y}, {x2} {y}, {x2} {y2}, {x} {y2}, {x} {y}))"));
    }

    private static T Pick<T>(Random random, params T[] choices) => choices[random.Next(choices.Length)];

    public static FieldSchema Field(long id, string name, DataType type) => new()
    {
        Id = new FieldId(id), Name = name, Type = ColumnTypes.KeptAs(type), IsNullable = true,
        DeclaredType = ColumnTypes.KeptAs(type) == type ? DataType.None : type,
    };

    internal sealed record Row(long? X, DateTime? At, Geometry? Shape, long[]? Tags, string? S);
}
