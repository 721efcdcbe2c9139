using System.Collections.Immutable;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Store;

/// <summary>
/// The positions of a passage's sentences, in base64. Earlier versions stored a quantized vector after each, as a scale, a length and the
/// bytes. It is written empty, and skipped on reading.
/// </summary>
internal static class UnitColumn
{
    public static string Encode(ImmutableArray<Unit> units)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        foreach (var unit in units)
        {
            writer.Write7BitEncodedInt(unit.Start);
            writer.Write7BitEncodedInt(unit.Length);
            writer.Write((byte)unit.Kind);
            writer.Write7BitEncodedInt(unit.Page ?? 0);
            writer.Write7BitEncodedInt(unit.Line ?? 0);
            writer.Write(0f);
            writer.Write7BitEncodedInt(0);
        }
        return Convert.ToBase64String(bytes.GetBuffer(), 0, (int)bytes.Length);
    }

    public static ImmutableArray<Unit> Decode(string column)
    {
        var units = ImmutableArray.CreateBuilder<Unit>();
        using var reader = new BinaryReader(new MemoryStream(Convert.FromBase64String(column)));
        while (reader.BaseStream.Position < reader.BaseStream.Length)
        {
            units.Add(new Unit(
                reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt(), (TextBlockKind)reader.ReadByte(),
                Given(reader.Read7BitEncodedInt()), Given(reader.Read7BitEncodedInt())));
            reader.ReadSingle();
            reader.ReadBytes(reader.Read7BitEncodedInt());
        }
        return units.ToImmutable();

        static int? Given(int number) => number == 0 ? null : number;
    }
}
