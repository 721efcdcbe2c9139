using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Rest.Rows;
using NodaTime;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>The text forms that REST and <c>minimilvus tail</c> share: the start of a stream, and events as JSON lines.</summary>
public static class SubscriptionText
{
    private static readonly JsonWriterOptions s_options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <param name="from">"now", "snapshot", a token, an ISO 8601 time (UTC by default) or a hybrid timestamp.</param>
    /// <exception cref="MiniMilvusException">Invalid: it is none of these.</exception>
    public static void SetStart(SubscribeRequest request, string from)
    {
        if (from == "snapshot")
        {
            request.Snapshot = true;
        }
        else if (from.StartsWith(ResumeToken.Prefix, StringComparison.Ordinal))
        {
            request.Token = from;
        }
        else if (from != "now")
        {
            request.Timestamp = ParseTime(from);
        }
    }

    /// <summary>Writes one line, with its line feed. Rows and keys look like those of a REST query.</summary>
    /// <param name="takesInt64">If false, 64-bit integers are written as strings.</param>
    public static void WriteLine(IBufferWriter<byte> to, Event change, bool takesInt64 = true) => WriteLine(to, json =>
    {
        json.WriteString("op", JsonNamingPolicy.SnakeCaseLower.ConvertName(change.Op.ToString()));
        json.WritePropertyName("timestamp");
        RowWriter.WriteInteger(json, (long)change.Timestamp, takesInt64);
        json.WriteString("time", TimeOf(change.Timestamp));
        if (change.Source != Event.Types.Source.Log)
        {
            json.WriteString("source", JsonNamingPolicy.SnakeCaseLower.ConvertName(change.Source.ToString()));
        }

        if (change.Partition.Length > 0)
        {
            json.WriteString("partition", change.Partition);
        }

        if (change.HasResumed)
        {
            json.WriteBoolean("resumed", change.Resumed);
        }

        WritePayload(json, change, takesInt64);
        json.WriteString("token", change.Token);
    });

    internal static void WriteLine(IBufferWriter<byte> to, Action<Utf8JsonWriter> members)
    {
        using (var json = new Utf8JsonWriter(to, s_options))
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }

        to.Write("\n"u8);
    }

    internal static string TimeOf(ulong timestamp) => DateTimeOffset.FromUnixTimeMilliseconds(new Timestamp(timestamp).UnixMilliseconds)
        .ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);

    private static void WritePayload(Utf8JsonWriter json, Event change, bool takesInt64)
    {
        if (change.Fields.Count > 0)
        {
            var columns = change.Fields.Select(column => new ValueWriter(column, takesInt64)).ToList();
            json.WriteStartArray("rows");
            for (var row = 0; row < change.RowCount; row++)
            {
                json.WriteStartObject();
                foreach (var column in columns)
                {
                    column.Write(json, row);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
        }

        if (change.Keys is { } keys)
        {
            json.WritePropertyName("keys");
            new RowWriter(takesInt64).WriteKeys(json, keys);
        }

        if (change.Schema is { } schema)
        {
            json.WriteStartObject("schema");
            SchemaWriter.Fields(json, schema.Fields);
            SchemaWriter.Structs(json, schema.StructArrayFields);
            SchemaWriter.Functions(json, schema.Functions);
            json.WriteBoolean("enableDynamicField", schema.EnableDynamicField);
            json.WriteEndObject();
        }
    }

    private static ulong ParseTime(string text)
    {
        // Unix seconds or milliseconds would otherwise be taken for a hybrid timestamp in 1970.
        if (ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var timestamp) && timestamp >= 1UL << 56)
        {
            return timestamp;
        }

        try
        {
            // The start is exclusive, and a time includes its own millisecond.
            var milliseconds = Math.Clamp(TimestampText.Parse(text, DateTimeZone.Utc) / 1000, 1, Timestamp.Max.UnixMilliseconds);
            return Timestamp.FromUnixMilliseconds(milliseconds).Value - 1;
        }
        catch (FormatException)
        {
            throw MiniMilvusException.Invalid("from: expected now, snapshot, a token, a time such as 2026-11-30T12:00:00Z "
                + $"or a hybrid timestamp, found {Excerpt.Of(text)}");
        }
    }
}
