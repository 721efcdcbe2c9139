using System.Runtime.InteropServices;
using Google.Protobuf;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// Writes a model in the ONNX format, operator by operator. Values are known by their names. The numbers are those of the fields in
/// <c>onnx.proto</c>.
/// </summary>
internal sealed class OnnxGraph
{
    /// <summary>Before the names of operators that ONNX Runtime has beyond the standard.</summary>
    public const string Runtime = "com.microsoft.";

    private const int Float = 1, Byte = 2, SignedByte = 3, Long = 7;
    private const int FormatVersion = 8, OperatorsVersion = 18;

    private readonly Message _graph = new Message().Text(2, "model");
    private int _values;

    public string Input(string name)
    {
        _graph.Part(11, Floats(name));
        return name;
    }

    /// <param name="shape">None = a single number.</param>
    public string Constant(ReadOnlySpan<float> values, params int[] shape) => Constant(Float, MemoryMarshal.AsBytes(values), shape);

    public string Constant(ReadOnlySpan<sbyte> values, params int[] shape) => Constant(SignedByte, MemoryMarshal.AsBytes(values), shape);

    public string Constant(byte value) => Constant(Byte, [value], []);

    public string Axis(long number) => Constant(Long, MemoryMarshal.AsBytes([number]), [1]);

    /// <returns>Its result.</returns>
    public string Apply(string name, params string[] inputs) => Apply(name, inputs, attribute: null);

    public string Apply(string name, string[] inputs, string attribute, int value) =>
        Apply(name, inputs, new Message().Text(1, attribute).Number(3, value).Number(20, 2));

    public string Apply(string name, string[] inputs, string attribute, float value) =>
        Apply(name, inputs, new Message().Text(1, attribute).Number(2, value).Number(20, 1));

    public byte[] ToModel(string output) => new Message()
        .Number(1, FormatVersion)
        .Part(8, new Message().Number(2, OperatorsVersion))
        .Part(8, new Message().Text(1, Runtime[..^1]).Number(2, 1))
        .Part(7, _graph.Part(12, Floats(output)))
        .ToArray();

    private static Message Floats(string name) =>
        new Message().Text(1, name).Part(2, new Message().Part(1, new Message().Number(1, Float)));

    private string Apply(string name, string[] inputs, Message? attribute)
    {
        var result = $"v{_values++}";
        var dot = name.LastIndexOf('.');
        var node = inputs.Aggregate(new Message(), (m, input) => m.Text(1, input))
            .Text(2, result).Text(4, name[(dot + 1)..]).Text(7, name[..Math.Max(0, dot)]);
        _graph.Part(1, attribute is null ? node : node.Part(5, attribute));
        return result;
    }

    private string Constant(int type, ReadOnlySpan<byte> values, int[] shape)
    {
        var name = $"v{_values++}";
        _graph.Part(5, shape.Aggregate(new Message(), (m, size) => m.Number(1, size)).Number(2, type).Text(8, name).Bytes(9, values));
        return name;
    }

    /// <summary>A protobuf message, kept in pieces so that the weights are copied only once more.</summary>
    private sealed class Message
    {
        private const int HeadBytesMax = 16;
        private readonly List<ReadOnlyMemory<byte>> _pieces = [];

        private int Length => _pieces.Sum(p => p.Length);

        public Message Number(int field, int value) => Head(field, WireFormat.WireType.Varint, to => to.WriteInt32(value));

        public Message Number(int field, float value) => Head(field, WireFormat.WireType.Fixed32, to => to.WriteFloat(value));

        public Message Text(int field, string text) => Bytes(field, System.Text.Encoding.UTF8.GetBytes(text));

        public Message Bytes(int field, ReadOnlySpan<byte> bytes) => Part(field, new Message { _pieces = { bytes.ToArray() } });

        public Message Part(int field, Message part)
        {
            Head(field, WireFormat.WireType.LengthDelimited, to => to.WriteLength(part.Length));
            _pieces.AddRange(part._pieces);
            return this;
        }

        public byte[] ToArray()
        {
            using var all = new MemoryStream(Length);
            _pieces.ForEach(p => all.Write(p.Span));
            return all.GetBuffer();
        }

        private Message Head(int field, WireFormat.WireType type, Action<CodedOutputStream> write)
        {
            var head = new byte[HeadBytesMax];
            using var to = new CodedOutputStream(head);
            to.WriteTag(field, type);
            write(to);
            _pieces.Add(head.AsMemory(0, (int)to.Position));
            return this;
        }
    }
}
