using Microsoft.AspNetCore.Mvc;

namespace App;

public sealed class ProductsController : Controller
{
    [HttpGet("/products/{id:int}")]
    public IActionResult Show(int id) => View(id);

    [HttpGet("/products/latest")]
    public IActionResult Latest() => RedirectToAction(nameof(Show), new { id = 7 });
}
