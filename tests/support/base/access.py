"""An application behind the check of access."""

from typing import Annotated, Any

from fastapi import Body, Depends, FastAPI, Request
from fastapi.responses import JSONResponse

from rapid.base.http.access import Access, AccessSettings, Principal
from rapid.base.http.body_limit import BodySizeLimit
from rapid.base.http.error_responses import get_http_status, make_error_body
from rapid.errors import RapidError


def make_app(*, max_bytes: int = 1000, **settings: Any) -> FastAPI:
    access = Access(AccessSettings(**settings))
    app = FastAPI()
    app.add_middleware(BodySizeLimit, max_bytes=max_bytes)

    @app.post("/change")
    def change(principal: Annotated[Principal, Depends(access.may_change)], body: Annotated[Any, Body()] = None) -> Any:
        return {"who": principal.name, "how": principal.method}

    @app.exception_handler(RapidError)
    async def refused(_: Request, error: RapidError) -> JSONResponse:
        return JSONResponse(make_error_body(error.code, error.message), status_code=get_http_status(error))

    app.include_router(access.routes())
    return app
