using MiniMilvus.Import.Values;
using ParquetSharp;
using ParquetSharp.Schema;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// Reassembles nested values from Parquet's flat leaf columns (record assembly in the Dremel paper). Every entry of a leaf has two levels.
/// Its definition level counts the optional and repeated ancestors that are present, which distinguishes a null list, an empty list and a
/// null element. Its repetition level is the depth of the list that it continues; 0 starts a row.
/// </summary>
internal abstract class ParquetNode
{
    private const int DepthMax = 64;

    /// <summary>For error messages, such as <c>list&lt;decimal(3,2)&gt;</c>.</summary>
    public abstract string TypeName { get; }

    /// <summary>The leaf columns below this node. The first one's levels stand for all.</summary>
    protected abstract ParquetLeaf[] Leaves { get; }

    public static ParquetNode Open(Node column, ParquetRowGroup group) => Field(column, group, default);

    /// <summary>Consumes one value.</summary>
    public abstract FileValue? Read();

    /// <summary>If the next value does not reach the level, consumes its entry in every leaf.</summary>
    private bool SkipIfAbsent(int definition)
    {
        if (Leaves[0].Definition >= definition)
        {
            return false;
        }

        Array.ForEach(Leaves, leaf => leaf.Skip());
        return true;
    }

    private static ParquetNode Field(Node node, ParquetRowGroup group, Levels parent)
    {
        var levels = parent.Below(node);
        return node.Repetition switch
        {
            Repetition.Repeated => new Repeated(Content(node, group, levels), levels),
            Repetition.Optional => new Optional(Content(node, group, levels), levels),
            _ => Content(node, group, levels),
        };
    }

    private static ParquetNode Content(Node node, ParquetRowGroup group, Levels levels)
    {
        if (node is not GroupNode { Fields: var fields })
        {
            return ParquetTypes.OpenLeaf(group.Open(node), group);
        }

        if (fields.Length == 0 || levels.Depth > DepthMax)
        {
            throw new FormatException($"column '{Shorten(node.Path.ToDotString())}': expected 1 to {DepthMax} levels of non-empty groups");
        }

        var logical = ParquetTypes.LogicalTypeOf(node, out _);
        if (logical is ListLogicalType or MapLogicalType && fields is [{ Repetition: Repetition.Repeated } repeated])
        {
            var inner = levels.Below(repeated);
            return (repeated as GroupNode)?.Fields switch
            {
                [var key, var value] when logical is MapLogicalType =>
                    new Map(new Repeated(Field(key, group, inner), inner), new Repeated(Field(value, group, inner), inner)),
                // The standard list wraps each element in a group. In the lists of older writers, the repeated node is the element.
                [{ Repetition: not Repetition.Repeated } element] when repeated.Name != "array" && repeated.Name != $"{node.Name}_tuple" =>
                    new Repeated(Field(element, group, inner), inner),
                _ => Field(repeated, group, levels),
            };
        }

        var members = new Struct([.. fields.Select(f => (f.Name, Field(f, group, levels)))]);
        return logical is null ? new Variant(members) : members;
    }

    private readonly record struct Levels(int Definition, int Repetition, int Depth)
    {
        public Levels Below(Node node) => new(
            Definition + (node.Repetition == ParquetSharp.Repetition.Required ? 0 : 1),
            Repetition + (node.Repetition == ParquetSharp.Repetition.Repeated ? 1 : 0),
            Depth + 1);
    }

    private abstract class Wrapper(ParquetNode inner) : ParquetNode
    {
        public ParquetNode Inner => inner;

        protected override ParquetLeaf[] Leaves { get; } = inner.Leaves;
    }

    private sealed class Optional(ParquetNode inner, Levels levels) : Wrapper(inner)
    {
        public override string TypeName => Inner.TypeName;

        public override FileValue? Read() => SkipIfAbsent(levels.Definition) ? null : Inner.Read();
    }

    private sealed class Repeated(ParquetNode element, Levels levels) : Wrapper(element)
    {
        public override string TypeName => $"list<{Inner.TypeName}>";

        public override Sequence Read()
        {
            if (SkipIfAbsent(levels.Definition))
            {
                return new Elements([]);
            }

            var packed = (Inner as ParquetLeaf ?? (Inner as Optional)?.Inner as ParquetLeaf)?.ReadPacked(levels.Repetition);
            if (packed is not null && !Leaves[0].Continues(levels.Repetition))
            {
                return packed;
            }

            var items = packed?.Items.ToList() ?? [];
            do
            {
                items.Add(Inner.Read());
            }
            while (Leaves[0].Continues(levels.Repetition));
            return new Elements(items);
        }
    }

    private sealed class Struct((string Name, ParquetNode Node)[] members) : ParquetNode
    {
        public override string TypeName => $"struct<{Shorten(string.Join(", ", members.Select(m => $"{m.Name}: {m.Node.TypeName}")))}>";

        protected override ParquetLeaf[] Leaves { get; } = [.. members.SelectMany(m => m.Node.Leaves)];

        public override FileValue Read() => new Members(Array.ConvertAll(members, m => (m.Name, m.Node.Read())), IsStruct: true);
    }

    /// <summary>Its keys and its values are two lists of the same length.</summary>
    private sealed class Map(Repeated keys, Repeated values) : ParquetNode
    {
        public override string TypeName => $"map<{Shorten($"key: {keys.Inner.TypeName}, value: {values.Inner.TypeName}")}>";

        protected override ParquetLeaf[] Leaves { get; } = [.. keys.Leaves, .. values.Leaves];

        public override FileValue Read()
        {
            var names = keys.Read();
            var items = values.Read();
            if (names.Count != items.Count)
            {
                throw new FormatException($"the file is corrupt: a map has {names.Count} keys and {items.Count} values");
            }

            return names is Elements
                ? new Members([.. names.Items.Select(NameOf).Zip(items.Items)])
                : new NumberMap(names, items);
        }

        private static string NameOf(FileValue? key) => key switch
        {
            Text text => text.Value,
            Bytes { AsText: { } text } => text,
            Flag or Integer or Real or Number or Formatted => Show(key),
            _ => throw new FormatException($"expected a string or a number as the key of a map, found {Show(key)}"),
        };
    }

    /// <summary>Its members hold a binary encoding, not the user's values.</summary>
    private sealed class Variant(Struct members) : Wrapper(members)
    {
        public override string TypeName => "variant";

        public override FileValue Read() => throw ParquetTypes.Unsupported();
    }
}
