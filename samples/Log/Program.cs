using MiniMilvus.Woodpecker;

var location = args.Length > 0 ? args[0] : "out/orders"; // or "s3://my-bucket/shop?region=us-east-1"
var count = args.Length > 1 ? int.Parse(args[1]) : 3;
await using var log = await DurableLog.OpenAsync(location, "orders"); // takes the next term and recovers

await foreach (var entry in log.ReplayAsync()) // every entry that an earlier run acknowledged
    Console.WriteLine($"read   {entry.Position}  {System.Text.Encoding.UTF8.GetString(entry.Bytes.Span)}");
for (var i = 0; i < count; i++)
    Console.WriteLine($"acked  {await log.AppendAsync("one coffee"u8.ToArray())}"); // durable on return
