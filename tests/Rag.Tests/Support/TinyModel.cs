using System.Text;

namespace MiniMilvus.Rag.Tests.Support;

/// <summary>
/// Writes a GGUF model that always emits the same pieces. Its one block has no weights, so the next token depends only on the last:
/// piece i embeds to axis i + 1 and every other token to axis 0, and the output matrix maps axis i to piece i.
/// </summary>
internal static class TinyModel
{
    private const int Width = 32, Alignment = 32, EndToken = 2;
    private const uint UInt32 = 4, Int32 = 5, Float32 = 6, Text = 8, List = 9;

    /// <param name="axis">Replaces axis 0, which gives a model with other embeddings.</param>
    public static void Write(string path, string[] pieces, int axis = 0)
    {
        string[] tokens = ["<unk>", "<s>", "</s>", .. Enumerable.Range(0, 256).Select(b => $"<0x{b:X2}>"), .. pieces];
        var first = tokens.Length - pieces.Length;
        var (input, output) = (new float[tokens.Length * Width], new float[tokens.Length * Width]);
        for (var token = 0; token < tokens.Length; token++)
        {
            input[(token * Width) + (token < first ? axis : token - first + 1)] = 1;
        }
        for (var i = 0; i <= pieces.Length; i++)
        {
            output[((i < pieces.Length ? first + i : EndToken) * Width) + i] = 10;
        }
        List<(string Name, float[] Values)> tensors =
        [
            ("token_embd", input), ("output", output),
            .. "output_norm blk.0.attn_norm blk.0.ffn_norm".Split(' ').Select(name => (name, Enumerable.Repeat(1f, Width).ToArray())),
            .. "attn_q attn_k attn_v attn_output ffn_gate ffn_up ffn_down".Split(' ').Select(n => ($"blk.0.{n}", new float[Width * Width])),
        ];
        Dictionary<string, object> settings = new()
        {
            ["general.architecture"] = "llama",
            ["llama.context_length"] = 16_384u,
            ["llama.embedding_length"] = (uint)Width,
            ["llama.block_count"] = 1u,
            ["llama.feed_forward_length"] = (uint)Width,
            ["llama.attention.head_count"] = 1u,
            ["llama.attention.layer_norm_rms_epsilon"] = 1e-5f,
            ["tokenizer.ggml.model"] = "llama",
            ["tokenizer.ggml.tokens"] = tokens.Select(token => (object)token.Replace(' ', '▁')).ToArray(),
            ["tokenizer.ggml.token_type"] = tokens.Select((_, i) => (object)(i == 0 ? 2 : i <= EndToken ? 3 : i < first ? 6 : 1)).ToArray(),
        };
        using var file = new BinaryWriter(File.Create(path));
        file.Write("GGUF"u8);
        Array.ForEach<object>([3u, (long)tensors.Count, (long)settings.Count], value => Write(file, value));
        foreach (var (key, value) in settings)
        {
            Array.ForEach([key, TypeOf(value), value], part => Write(file, part));
        }
        var offset = 0L;
        foreach (var (name, values) in tensors)
        {
            object[] shape = values.Length == Width ? [1u, (long)Width] : [2u, (long)Width, (long)(values.Length / Width)];
            Array.ForEach<object>([$"{name}.weight", .. shape, 0u, offset], part => Write(file, part));
            offset += values.Length * sizeof(float);
        }
        file.Write(new byte[-file.BaseStream.Position & (Alignment - 1)]);
        tensors.SelectMany(tensor => tensor.Values).ToList().ForEach(file.Write);
    }

    private static uint TypeOf(object value) => value switch { uint => UInt32, int => Int32, float => Float32, string => Text, _ => List };

    private static void Write(BinaryWriter file, object value)
    {
        file.Write(value switch
        {
            uint number => BitConverter.GetBytes(number),
            int number => BitConverter.GetBytes(number),
            long number => BitConverter.GetBytes(number),
            float number => BitConverter.GetBytes(number),
            string text => [.. BitConverter.GetBytes((long)Encoding.UTF8.GetByteCount(text)), .. Encoding.UTF8.GetBytes(text)],
            _ => [.. BitConverter.GetBytes(TypeOf(((object[])value)[0])), .. BitConverter.GetBytes(((object[])value).LongLength)],
        });
        Array.ForEach(value as object[] ?? [], item => Write(file, item));
    }
}
