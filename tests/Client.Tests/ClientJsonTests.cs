using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MiniMilvus.Client.Tests;

public sealed class ClientJsonTests
{
    [Fact]
    public void Common_values_are_written_without_reflection_as_the_serializer_writes_them()
    {
        object?[] values =
        [
            null, "<é\"\n", true, 0.1f, 1e300, (sbyte)-1, (short)2, 3, long.MinValue, ulong.MaxValue, 1.50m, DayOfWeek.Friday, 'c',
            Guid.Empty, DateTime.UnixEpoch, DateTimeOffset.UnixEpoch, new byte[] { 1 }, new sbyte[] { -1 }, new List<string?> { "a", null },
            new Dictionary<string, object?> { ["é"] = new[] { 0.1f }, ["b"] = null }, new Dictionary<int, string> { [1] = "a" },
            new JsonObject { ["a"] = new JsonArray(1, "é") }, JsonElement.Parse("""{ "a": [1.0] }"""),
        ];
        Assert.Equal(values.Select(value => JsonSerializer.Serialize(value)), values.Select(WithoutReflection));
    }

    [Fact]
    public void Other_objects_need_reflection()
    {
        var filter = new { type = "length", max = 4 };
        Assert.Equal("""{"f":{"type":"length","max":4}}""", ClientJson.Serialize(new Dictionary<string, object> { ["f"] = filter }));
        Assert.EndsWith("Pass a dictionary or a JsonNode.", Assert.Throws<NotSupportedException>(() => WithoutReflection(filter)).Message);
    }

    private static string WithoutReflection(object? value)
    {
        using var stream = new MemoryStream();
        using var writer = new Utf8JsonWriter(stream);
        ClientJson.WriteWithoutReflection(writer, value);
        writer.Flush();
        return Encoding.UTF8.GetString(stream.ToArray());
    }
}
